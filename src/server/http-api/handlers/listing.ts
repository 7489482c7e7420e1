/** A page of keys and directories, at one revision. */
import {
  EMPTY_BYTES,
  endOfPrefix,
  equalBytes,
  isFileRecord,
  keyAfter,
} from "../../../common/base/index.ts";
import type { api } from "../../../wire/proto/index.ts";
import { bytesOf, type Pages, prefixRange } from "../../../client/core/index.ts";
import { Problem } from "../calls/problem.ts";
import { scanOf } from "../calls/scan.ts";
import { jsonList, keyJson, pairJson } from "./json.ts";
import { revisionToRead } from "./points.ts";
import { nextJson, type Query } from "./query.ts";
import type { ApiRequest } from "./request.ts";

export const ENTRIES_MAX = 1000;
/** A page ends early, after the key with which it reaches this many bytes. */
export const PAGE_BYTES = 4 * 1024 * 1024;
/**
 * Reads for one page. Skipping a large directory costs a read, and for each read etcd counts the
 * whole range (etcd #16510).
 */
const READS_MAX = 100;

/** Groups keys into directories, by the prefix and the delimiter of the query. */
class Tree {
  readonly prefix: Uint8Array;
  readonly #delimiter: Uint8Array;

  constructor(query: Query) {
    this.prefix = query.bytes("prefix") ?? EMPTY_BYTES;
    this.#delimiter = query.bytes("delimiter") ?? EMPTY_BYTES;
  }

  /** A file record would make its file look like a directory. A plain list has all keys. */
  hides(key: Uint8Array): boolean {
    return this.#delimiter.length > 0 && isFileRecord(key);
  }

  /** The key up to the first delimiter after the prefix; undefined if there is none. */
  directoryOf(key: Uint8Array): Uint8Array | undefined {
    if (this.#delimiter.length === 0) return undefined;
    const bytes = Buffer.from(key.buffer, key.byteOffset, key.length);
    const at = bytes.indexOf(this.#delimiter, this.prefix.length);
    return at < 0 ? undefined : key.subarray(0, at + this.#delimiter.length);
  }

  /**
   * The lowest key that sorts after a key, or after all keys of its directory; undefined if none
   * does.
   */
  firstKeyPast(entry: Uint8Array): Uint8Array | undefined {
    const directory = this.directoryOf(entry);
    return directory === undefined ? keyAfter(entry) : endOfPrefix(directory);
  }
}

interface Page {
  readonly pairs: api.KeyValue[];
  readonly directories: Uint8Array[];
  /** The last entry, if more may follow. */
  readonly last: Uint8Array | undefined;
}

export async function listKeys(request: ApiRequest): Promise<void> {
  const { query, session, reply } = request;
  const tree = new Tree(query);
  const hasValue = query.choice("values", ["true", "false"]) === "true";
  const limit = query.number("limit", { max: ENTRIES_MAX }) ?? ENTRIES_MAX;
  const range = prefixRange(tree.prefix);
  const options = { revision: (await revisionToRead(request, range)) ?? 0, keysOnly: !hasValue };
  const scan = scanOf(session, range, options);
  const after = query.bytes("after") ?? tree.prefix;
  if (!equalBytes(after.subarray(0, tree.prefix.length), tree.prefix)) {
    throw new Problem(400, "after must begin with the prefix");
  }
  if (query.names.includes("after")) scan.skipTo(tree.firstKeyPast(after));
  // Even an empty page makes one read, which gives the revision and checks the caller's rights.
  const page = scan.isDone ? await scan.next().then(() => EMPTY) : await read(scan, tree, limit);
  await reply.jsonInParts(pageJson(page, { query, revision: scan.revision, hasValue }));
}

const EMPTY: Page = { pairs: [], directories: [], last: undefined };

async function read(scan: Pages, tree: Tree, limit: number): Promise<Page> {
  const pairs: api.KeyValue[] = [];
  const directories: Uint8Array[] = [];
  let last: Uint8Array | undefined;
  let bytes = 0;
  // The next page begins after an entry, so this one goes on until it has one.
  for (let reads = 0; (reads < READS_MAX || last === undefined) && !scan.isDone; reads++) {
    for (const pair of await scan.next()) {
      if (tree.hides(pair.key)) continue;
      const directory = tree.directoryOf(pair.key);
      if (directory !== undefined && last !== undefined && equalBytes(directory, last)) continue;
      const isFull = pairs.length + directories.length === limit || bytes >= PAGE_BYTES;
      if (isFull) return { pairs, directories, last };
      if (directory === undefined) pairs.push(pair);
      else directories.push(directory);
      last = directory ?? pair.key;
      // A directory's name is a view into its first pair, and so keeps that whole pair in memory.
      bytes += bytesOf(pair);
    }
    if (last !== undefined) scan.skipTo(tree.firstKeyPast(last));
  }
  return { pairs, directories, last: scan.isDone ? undefined : last };
}

function* pageJson(
  { pairs, directories, last }: Page,
  { query, revision, hasValue }: { query: Query; revision: number; hasValue: boolean },
): Generator<string> {
  yield `{"revision":${revision},"keys":`;
  yield* jsonList(pairs, (pair) => pairJson(pair, { hasValue }));
  yield ',"directories":';
  yield* jsonList(directories, keyJson);
  if (last !== undefined) {
    yield* nextJson("/v1/keys", query, { at: undefined, rev: revision, after: last });
  }
  yield "}";
}

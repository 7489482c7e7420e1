/**
 * All keys of a prefix at once: delete, export and import. A write names the revision that the
 * person has `seen` in its preview, and is refused if it would now do more than that has shown.
 */
import {
  anyTextToBytes,
  bytesToAnyText,
  EMPTY_BYTES,
  formatBytes,
} from "../../../common/base/index.ts";
import { asStatusError, folderPrefix, kv, prefixRange } from "../../../client/core/index.ts";
import { type KeyChange, kindOf, type Read } from "../../../client/history/index.ts";
import { commitGuarded } from "../../../client/recipes/index.ts";
import {
  commitImport,
  countsOf,
  entriesOf,
  haveSameChanges,
  list,
  type Plan,
  pairsBelow,
  planImport,
} from "../../../client/transfer/index.ts";
import {
  keyJson,
  Problem,
  pairJson,
  problemOf,
  type Query,
  shown,
} from "../../../server/http-api/index.ts";
import {
  formatOfName,
  KEY_FILE_FORMATS,
  KeyFileError,
  type KeyFileFormat,
  readKeyFile,
  writeKeyFile,
} from "../../../wire/key-files/index.ts";
import type { api, Init } from "../../../wire/proto/index.ts";
import type { ApiRequest } from "./request.ts";
import type {
  ExportAnswer,
  ImportChange,
  ImportPreview,
  PairJson,
  PrefixAnswer,
  Written,
} from "./value-types.ts";

const SAMPLE_KEYS = 8;
/** An export or an import holds its range in memory. Beyond this it is left to quordctl. */
const READ_MAX = { keys: 200_000, bytes: 32_000_000, keysPerCall: 250 };
const PREVIEW_MAX = { changes: 200, bytes: 4_000_000 };
const IMPORT_ATTEMPTS_MAX = 5;

export async function countPrefix({ client, query, context }: ApiRequest): Promise<PrefixAnswer> {
  const asked = { ...prefixRange(prefixToDelete(query)), keysOnly: true, limit: SAMPLE_KEYS };
  const { header, count, kvs } = await client.call(kv.range, asked, context);
  return { seen: header!.revision, count, keys: kvs.map(({ key }) => keyJson(key)) };
}

export async function deletePrefix(request: ApiRequest): Promise<Written> {
  const range = prefixRange(prefixToDelete(request.query));
  const operations = [{ requestDeleteRange: range }];
  const txn = { range, revision: seenIn(request.query), present: [], operations };
  return writtenAt(await commitGuarded(sender(request), txn));
}

export async function exportPrefix(request: ApiRequest): Promise<ExportAnswer> {
  const { query } = request;
  const folder = folderIn(query);
  const format = query.choice("format", ["json", "yaml", "env"]);
  const read = boundedReader(request, "export");
  const { revision, pairs } = await list(read, prefixRange(folder), query.number("rev"));
  const lines = orInvalid(() => writeKeyFile(entriesOf(folder, pairs), format));
  return {
    folder: keyJson(folder),
    revision,
    count: pairs.length,
    leased: pairs.filter(({ lease }) => lease !== 0n).length,
    text: lines.map((line) => `${line}\n`).join(""),
  };
}

export async function previewImport(request: ApiRequest): Promise<ImportPreview> {
  const plan = await plannerOf(request)();
  let bytesLeft = PREVIEW_MAX.bytes;
  const changeJson = (change: KeyChange): ImportChange => {
    const { before, after } = change;
    const named = { type: kindOf(change), ...keyJson((after ?? before)!.key) };
    const bytes = (before?.value.length ?? 0) + (after?.value.length ?? 0);
    if (bytes > bytesLeft) return named;
    bytesLeft -= bytes;
    const [from, to] = [before, after].map((pair) => pair && (pairJson(pair) as PairJson));
    return { ...named, before: from, after: to };
  };
  return {
    folder: keyJson(folderIn(request.query)),
    seen: plan.revision,
    counts: countsOf(plan),
    leased: plan.leased,
    changes: plan.changes.slice(0, PREVIEW_MAX.changes).map(changeJson),
  };
}

/** Any put in a plan's range stops it. A new plan may take its place if it does just the same. */
export async function importFile(request: ApiRequest): Promise<Written> {
  const planAt = plannerOf(request);
  const previewed = await planAt(seenIn(request.query));
  let revision = await commitImport(sender(request), previewed);
  for (let attempts = 1; revision === undefined && attempts < IMPORT_ATTEMPTS_MAX; attempts++) {
    const plan = await planAt();
    if (!haveSameChanges(plan, previewed)) break;
    revision = await commitImport(sender(request), plan);
  }
  return writtenAt(revision);
}

/** Reads the file, and plans its import at a revision: by default the latest. */
function plannerOf(request: ApiRequest): (revision?: number) => Promise<Plan> {
  const { query, bytes } = request;
  const folder = folderIn(query);
  const entries = orInvalid(() => readKeyFile(bytes, formatIn(query)));
  if (entries.length === 0) throw new Problem(400, "the file has no keys");
  const pairs = pairsBelow(folder, entries);
  if (pairs[0]!.key.length === 0) throw new Problem(400, 'the name "" needs a prefix');
  const prunes = query.choice("prune", ["false", "true"]) === "true";
  if (prunes && folder.every((byte) => byte === "/".charCodeAt(0)))
    throw new Problem(400, "this would delete other keys in the whole store: name a prefix");
  const pruned = prunes ? folder : undefined;
  return (revision) => planImport(boundedReader(request, "import"), pairs, pruned, revision);
}

/** Undefined leaves it to the file's first line. */
function formatIn(query: Query): KeyFileFormat | undefined {
  const chosen = query.choice("format", ["auto", ...KEY_FILE_FORMATS]);
  if (chosen !== "auto") return chosen;
  const name = bytesToAnyText(query.bytes("name") ?? EMPTY_BYTES);
  const format = formatOfName(name);
  // Files of TOML or Java's properties would pass for .env, and be misread.
  if (format !== undefined || !name.includes(".", 1)) return format;
  throw new Problem(400, `the name ${shown(name)} shows no format: choose JSON, YAML or .env`);
}

function folderIn(query: Query): Uint8Array {
  return anyTextToBytes(folderPrefix(bytesToAnyText(query.bytes("prefix") ?? EMPTY_BYTES)));
}

function prefixToDelete(query: Query): Uint8Array {
  const prefix = query.bytes("prefix");
  if (!prefix?.length) throw new Problem(400, "name a prefix that is not empty");
  return prefix;
}

function seenIn(query: Query): number {
  const seen = query.number("seen");
  if (!seen) throw new Problem(400, "seen must be the revision of the preview");
  return seen;
}

function writtenAt(revision: number | undefined): Written {
  if (revision !== undefined) return { revision };
  throw new Problem(409, "keys below the prefix have changed since the preview");
}

function sender({ client, context }: ApiRequest) {
  return (txn: Init<api.TxnRequest>) => client.call(kv.txn, txn, context);
}

/** A read is limited by keys only, so the connection refuses a page that would pass the bound. */
function boundedReader({ client, context }: ApiRequest, command: string): Read {
  const bound = `${READ_MAX.keys.toLocaleString("en")} keys or ${formatBytes(READ_MAX.bytes)}`;
  const refusal = new Problem(413, `the range has more than ${bound}: use quordctl ${command}`);
  let bytesLeft = READ_MAX.bytes;
  return async (asked) => {
    const request = { ...asked, limit: READ_MAX.keysPerCall };
    const page = await client
      .call(kv.range, request, { ...context, receiveBytesMax: bytesLeft })
      .catch((error: unknown) => {
        throw problemOf(asStatusError(error)).status === 413 ? refusal : error;
      });
    if (page.count > READ_MAX.keys) throw refusal;
    for (const { key, value } of page.kvs) bytesLeft -= key.length + value.length;
    return page;
  };
}

function orInvalid<T>(work: () => T): T {
  try {
    return work();
  } catch (error) {
    throw error instanceof KeyFileError ? new Problem(400, error.message) : error;
  }
}

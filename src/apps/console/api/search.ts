/** Finds keys by a part of their name. */
import { bytesToKey, EMPTY_BYTES, equalBytes, keyAfter } from "../../../common/base/index.ts";
import { kv, prefixRange } from "../../../client/core/index.ts";
import { keyJson, pairJson, Problem } from "../../../server/http-api/index.ts";
import type { ApiRequest } from "./request.ts";
import type { Matches } from "./search-types.ts";

const MATCHES_MAX = 100;
/** A request ends behind so many reads, or the read with which it reaches so many bytes. */
const READS_MAX = 8;
const BYTES_MAX = 4 * 1024 * 1024;
/** A read is limited by keys only, so each is sized by the bytes of the one before it. */
const READ = { keysFirst: 32, keysMax: 4096, growth: 16, bytes: 1024 * 1024 };

/** Keys below `prefix` that contain `q`, in any case of ASCII letters. No values are read. */
export async function searchKeys({ client, query, context }: ApiRequest): Promise<Matches> {
  const prefix = query.bytes("prefix") ?? EMPTY_BYTES;
  const after = query.bytes("after");
  if (after !== undefined && !equalBytes(after.subarray(0, prefix.length), prefix)) {
    throw new Problem(400, "after must begin with the prefix");
  }
  const isMatch = matcher(query.bytes("q") ?? EMPTY_BYTES, query.bytes("except"));
  const limit = query.number("limit", { max: MATCHES_MAX }) ?? MATCHES_MAX;
  const read = {
    ...prefixRange(prefix),
    keysOnly: true,
    revision: query.number("rev") ?? 0,
    limit: READ.keysFirst,
  };
  if (after !== undefined) read.key = keyAfter(after);
  const keys: object[] = [];
  for (let reads = 1, bytes = 0; ; reads++) {
    const { kvs, count } = await client.call(kv.range, read, context);
    const bytesBefore = bytes;
    let seen = 0;
    for (; seen < kvs.length && keys.length < limit; seen++) {
      bytes += kvs[seen]!.key.length;
      if (isMatch(kvs[seen]!.key)) keys.push(pairJson(kvs[seen]!, { hasValue: false }));
    }
    if (seen === count) return { keys };
    const last = kvs[seen - 1]!.key;
    if (keys.length === limit || reads === READS_MAX || bytes >= BYTES_MAX) {
      return { keys, next: { after: keyJson(last), keysLeft: count - seen } };
    }
    const fitting = Math.ceil((seen * READ.bytes) / (bytes - bytesBefore));
    read.key = keyAfter(last);
    read.limit = Math.min(fitting, seen * READ.growth, READ.keysMax);
  }
}

function matcher(q: Uint8Array, except: Uint8Array | undefined): (key: Uint8Array) => boolean {
  const folded = (bytes: Uint8Array): string =>
    bytesToKey(bytes).replaceAll(/[A-Z]+/g, (letters) => letters.toLowerCase());
  const wanted = folded(q);
  return (key) =>
    folded(key).includes(wanted) && !(except && equalBytes(key.subarray(0, except.length), except));
}

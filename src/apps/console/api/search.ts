/** Finds keys by a part of their name, or of their value. */
import {
  bytesToBase64,
  bytesToText,
  EMPTY_BYTES,
  equalBytes,
  holdsPassword,
  isFileRecord,
  keyAfter,
} from "../../../common/base/index.ts";
import { kv, lastKeyOf, prefixRange } from "../../../client/core/index.ts";
import { keyJson, pairJson, Problem, type Query } from "../../../server/http-api/index.ts";
import type { ApiRequest } from "./request.ts";
import type { Match, Matches } from "./search-types.ts";

const MATCHES_MAX = 100;
/** A request ends after `READS_MAX` reads, or after the read that reaches `BYTES_MAX`. */
const READS_MAX = 8;
const BYTES_MAX = 4 * 1024 * 1024;
/**
 * The API can limit a read only by its number of keys. That number is chosen to give about `bytes`,
 * judging by the previous read.
 */
const READ = { keysFirst: 32, keysMax: 4096, growth: 16, bytes: 1024 * 1024 };
/** The bytes that an excerpt shows around a match. */
const EXCERPT = { before: 12, after: 60 };

/** Keys below `prefix` whose name, or with `in=values` whose value, contains `q` in any ASCII case. */
export async function searchKeys({ client, query, context }: ApiRequest): Promise<Matches> {
  const prefix = query.bytes("prefix") ?? EMPTY_BYTES;
  const after = afterIn(query, prefix);
  const keysOnly = query.choice("in", ["names", "values"]) === "names";
  const wanted = lowerCase(query.bytes("q") ?? EMPTY_BYTES);
  const except = query.bytes("except");
  const limit = query.number("limit", { max: MATCHES_MAX }) ?? MATCHES_MAX;
  const revision = query.number("rev") ?? 0;
  const read = { ...prefixRange(prefix), keysOnly, revision, limit: READ.keysFirst };
  if (after !== undefined) read.key = keyAfter(after);
  const keys: Match[] = [];
  for (let reads = 1, bytes = 0; ; reads++) {
    const { kvs, count } = await client.call(kv.range, read, context);
    const bytesBefore = bytes;
    let seen = 0;
    for (; seen < kvs.length && keys.length < limit; seen++) {
      const pair = kvs[seen]!;
      bytes += pair.key.length + pair.value.length;
      const at = lowerCase(keysOnly ? pair.key : pair.value).indexOf(wanted);
      if (at < 0 || isFileRecord(pair.key)) continue;
      if (except !== undefined && startsWith(pair.key, except)) continue;
      const excerpt = keysOnly ? undefined : excerptOf(pair.value, at, at + wanted.length);
      keys.push({ ...pairJson(pair, { hasValue: false }), excerpt });
    }
    if (seen === count) return { keys };
    const last = lastKeyOf(kvs.slice(0, seen));
    if (keys.length === limit || reads === READS_MAX || bytes >= BYTES_MAX) {
      return { keys, next: { after: keyJson(last), keysLeft: count - seen } };
    }
    const fitting = Math.ceil((seen * READ.bytes) / (bytes - bytesBefore));
    read.key = keyAfter(last);
    read.limit = Math.min(fitting, seen * READ.growth, READ.keysMax);
  }
}

/** The key after which a page begins; undefined for the first page. */
export function afterIn(query: Query, prefix: Uint8Array): Uint8Array | undefined {
  const after = query.bytes("after");
  if (after !== undefined && !startsWith(after, prefix)) {
    throw new Problem(400, "after must begin with the prefix");
  }
  return after;
}

/**
 * A copy in ASCII lower case. Other bytes are unchanged, since they are parts of UTF-8 characters.
 */
function lowerCase(bytes: Uint8Array): Buffer {
  const lower = Buffer.from(bytes);
  for (let at = 0; at < lower.length; at++) {
    if (lower[at]! >= 0x41 && lower[at]! <= 0x5a) lower[at]! += 0x20;
  }
  return lower;
}

/**
 * The match from `from` to `to`, with some bytes around it. Neither end of the excerpt splits a
 * UTF-8 character.
 */
function excerptOf(value: Uint8Array, from: number, to: number): Match["excerpt"] {
  const isInside = (at: number): boolean => ((value[at] ?? 0) & 0xc0) === 0x80;
  let start = Math.max(0, from - EXCERPT.before);
  let end = Math.min(value.length, to + EXCERPT.after);
  while (start > 0 && start < from && isInside(start)) start++;
  while (end > to && isInside(end)) end--;
  const valueBase64 = bytesToBase64(value.subarray(start, end));
  const hasPassword = holdsPassword(bytesToText(value));
  return { valueBase64, isAtStart: start === 0, isAtEnd: end === value.length, hasPassword };
}

const startsWith = (bytes: Uint8Array, prefix: Uint8Array): boolean =>
  equalBytes(bytes.subarray(0, prefix.length), prefix);

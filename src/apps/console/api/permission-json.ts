/** Permissions as etcd stores them, and as people speak of them: a key, a prefix or a range. */
import { base64ToBytes, EMPTY_BYTES, equalBytes, textToBytes } from "../../../common/base/index.ts";
import { api, isOpenEnd, type KeyRange } from "../../../wire/proto/index.ts";
import { FROM_KEY, prefixEnd, prefixRange } from "../../../client/core/index.ts";
import { isValidRange } from "../../../state/auth/index.ts";
import { keyJson, Problem } from "../../../server/http-api/index.ts";
import type { Access, KeysJson, PermissionJson } from "./users-types.ts";

type Fields = Readonly<Record<string, unknown>>;

const { READ, WRITE, READWRITE } = api.PERMISSION_TYPE;
const TYPES: Readonly<Record<Access, number>> = { read: READ, write: WRITE, readwrite: READWRITE };
const ACCESSES = Object.keys(TYPES) as Access[];

export function permissionJson(permission: api.Permission): PermissionJson {
  const access = ACCESSES.find((each) => TYPES[each] === permission.permType) ?? "none";
  return { keys: keysJson(permission), access };
}

export function keysJson({ key, rangeEnd = EMPTY_BYTES }: KeyRange): KeysJson {
  const start = keyJson(key);
  if (rangeEnd.length === 0) return { kind: "key", ...start };
  if (isOpenEnd(rangeEnd))
    return equalBytes(key, FROM_KEY) ? { kind: "all" } : { kind: "from", ...start };
  if (equalBytes(rangeEnd, prefixEnd(key))) return { kind: "prefix", ...start };
  return { kind: "range", ...start, end: keyJson(rangeEnd) };
}

/** Reads the members of `PermissionJson`. Throws `Problem`. */
export function permissionIn({ keys, access }: Fields): api.Permission {
  const known = ACCESSES.find((each) => each === access);
  if (known === undefined) throw new Problem(400, "access must be read, write or readwrite");
  const range = rangeIn(keys);
  // An empty prefix would grant all keys, so a field that was left empty is refused.
  if (range.key.length === 0) throw new Problem(400, "a key must not be empty");
  if (!isValidRange(range)) throw new Problem(400, "the end must come after the first key");
  return { permType: TYPES[known], ...range };
}

/**
 * Reads `KeysJson`. An empty key is accepted, since older etcd has stored permissions with one.
 * Throws `Problem`.
 */
export function rangeIn(keys: unknown): Required<KeyRange> {
  const fields: Fields = Object(keys);
  switch (fields["kind"]) {
    case "all":
      return prefixRange(EMPTY_BYTES);
    case "key":
      return { key: keyIn(fields), rangeEnd: EMPTY_BYTES };
    case "prefix":
      return { key: keyIn(fields), rangeEnd: prefixEnd(keyIn(fields)) };
    case "from":
      return { key: keyIn(fields), rangeEnd: FROM_KEY };
    case "range": {
      const rangeEnd = keyIn(Object(fields["end"]));
      if (rangeEnd.length === 0) throw new Problem(400, "the end must not be empty");
      return { key: keyIn(fields), rangeEnd };
    }
    default:
      throw new Problem(400, "keys.kind must be key, prefix, range, from or all");
  }
}

function keyIn({ key, keyBase64 }: Fields): Uint8Array {
  if (typeof key === "string") return textToBytes(key);
  const bytes = typeof keyBase64 === "string" ? base64ToBytes(keyBase64) : undefined;
  if (bytes !== undefined) return bytes;
  throw new Problem(400, "a key must be a string in key, or base64 in keyBase64");
}

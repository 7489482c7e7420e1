import { EMPTY_BYTES, readableKey } from "../../../common/base/index.ts";
import { FROM_KEY, type KeyRange } from "../../../wire/proto/index.ts";

/** A line shows this many characters of a key, a name or a list of URLs. */
export const TEXT_LENGTH_MAX = 256;

export interface Access extends Required<KeyRange> {
  /** `grant` and `revoke` change who may use the keys. */
  readonly op: "read" | "put" | "delete" | "write" | "grant" | "revoke";
}

/**
 * Lists accesses that may be too many for one turn, once the call has its outcome. `branches` are
 * those of `branchesOf`. An undefined item ends a slice. Listing may throw ProtoError.
 */
export type Listing = (branches: readonly boolean[]) => Iterable<Access | undefined>;

export function access(op: Access["op"], { key, rangeEnd = EMPTY_BYTES }: KeyRange): Access {
  return { op, key: key.length === 0 ? FROM_KEY : key, rangeEnd };
}

/** A range as a line shows it. Keys that are not plain text are quoted, and long ones are cut. */
export function shown({ op, key, rangeEnd }: Access): object {
  const text = (bytes: Uint8Array): string =>
    readableKey(bytes.subarray(0, TEXT_LENGTH_MAX)) +
    (bytes.length > TEXT_LENGTH_MAX ? "\u2026" : "");
  return { op, key: text(key), end: rangeEnd.length === 0 ? undefined : text(rangeEnd) };
}

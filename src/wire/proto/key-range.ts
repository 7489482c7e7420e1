import { endOfPrefix } from "../../common/base/index.ts";

/** Keys as requests name them. */
export interface KeyRange {
  readonly key: Uint8Array;
  /** The first key behind the range. Missing or empty: `key` alone; "\0": all keys from `key` on. */
  readonly rangeEnd?: Uint8Array;
}

/** As `rangeEnd`: everything from the key on. */
export const FROM_KEY: Uint8Array = Uint8Array.of(0);

/** The `rangeEnd` that takes in exactly the keys with this beginning. */
export function prefixEnd(prefix: Uint8Array): Uint8Array {
  return endOfPrefix(prefix) ?? FROM_KEY;
}

/** All keys with this beginning. The empty prefix takes in every key. */
export function prefixRange(prefix: Uint8Array): Required<KeyRange> {
  return { key: prefix.length === 0 ? FROM_KEY : prefix, rangeEnd: prefixEnd(prefix) };
}

import { endOfPrefix } from "../../common/base/index.ts";

/** Keys as requests name them. */
export interface KeyRange {
  readonly key: Uint8Array;
  /** The first key after the range. Missing or empty: `key` alone; "\0": all keys from `key` on. */
  readonly rangeEnd?: Uint8Array;
}

/** As `rangeEnd`: everything from the key on. */
export const FROM_KEY: Uint8Array = Uint8Array.of(0);

/** Whether a `rangeEnd` is `FROM_KEY`. */
export function isOpenEnd(rangeEnd: Uint8Array): boolean {
  return rangeEnd.length === 1 && rangeEnd[0] === 0;
}

/** The `rangeEnd` that selects exactly the keys with this prefix. */
export function prefixEnd(prefix: Uint8Array): Uint8Array {
  return endOfPrefix(prefix) ?? FROM_KEY;
}

/** The range of all keys with this prefix. The empty prefix selects every key. */
export function prefixRange(prefix: Uint8Array): Required<KeyRange> {
  return { key: prefix.length === 0 ? FROM_KEY : prefix, rangeEnd: prefixEnd(prefix) };
}

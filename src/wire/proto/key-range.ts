/** Keys as requests name them. */
export interface KeyRange {
  readonly key: Uint8Array;
  /** The first key behind the range. Missing or empty: `key` alone; "\0": all keys from `key` on. */
  readonly rangeEnd?: Uint8Array;
}

import { anyTextToBytes, compareBytes, quoteBytes } from "../../common/base/index.ts";

/** A key and its value. Both may be any bytes, and may be empty. */
export interface Entry {
  /** The key without the prefix that all keys of the file share. */
  readonly name: Uint8Array;
  readonly value: Uint8Array;
}

/** Values by their keys, both as `bytesToAnyText` gives them, as entries in byte order. */
export function sortedEntries(texts: ReadonlyMap<string, string>): Entry[] {
  return Array.from(texts, ([name, value]) => ({
    name: anyTextToBytes(name),
    value: anyTextToBytes(value),
  })).toSorted((a, b) => compareBytes(a.name, b.name));
}

/**
 * An error in a file of keys. Its message names a line and a column, or a key, and never shows a
 * value.
 */
export class KeyFileError extends Error {}

/** Throws `KeyFileError` with the message `the key "NAME" ` followed by `problem`. */
export function refuseKey({ name }: Entry, problem: string): never {
  throw new KeyFileError(`the key ${quoteBytes(name)} ${problem}`);
}

/** What `read` returns; undefined if it throws `KeyFileError`. */
export function unlessInvalid<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof KeyFileError) return undefined;
    throw error;
  }
}

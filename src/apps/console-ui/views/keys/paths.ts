/** A folder is a prefix that ends with a slash. The store knows nothing of folders. */

export const SLASH = 0x2f;

/** The part of a key or prefix up to and including its last slash; empty if it has none. */
export function folderOf(key: Uint8Array): Uint8Array {
  return key.subarray(0, key.lastIndexOf(SLASH) + 1);
}

export function parentOf(prefix: Uint8Array): Uint8Array {
  return folderOf(prefix.subarray(0, -1));
}

/** Undefined for an empty prefix, so that a URL leaves the parameter out. */
export function unlessEmpty(bytes: Uint8Array): Uint8Array | undefined {
  return bytes.length === 0 ? undefined : bytes;
}

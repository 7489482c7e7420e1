/** A folder is a prefix that ends with a slash. The store knows nothing of folders. */

export const SLASH = 0x2f;

/** The folder that holds a key, or the beginning of a name; empty at the top. */
export function folderOf(key: Uint8Array): Uint8Array {
  return key.subarray(0, key.lastIndexOf(SLASH) + 1);
}

export function parentOf(prefix: Uint8Array): Uint8Array {
  return folderOf(prefix.subarray(0, -1));
}

/** For a URL, which leaves an empty prefix out. */
export function unlessEmpty(bytes: Uint8Array): Uint8Array | undefined {
  return bytes.length === 0 ? undefined : bytes;
}

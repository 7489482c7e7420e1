/** One key, or all keys with a prefix. It has the form of the parameters of `/v1/` and of the page. */
export type Scope =
  | { readonly key: Uint8Array; readonly prefix?: undefined }
  | { readonly key?: undefined; readonly prefix: Uint8Array };

/** The narrowest scope that contains all of `keys`, which must not be empty. */
export function scopeOfKeys(keys: readonly Uint8Array[]): Scope {
  const first = keys[0]!;
  if (keys.length === 1) return { key: first };
  let length = 0;
  while (length < first.length && keys.every((key) => key[length] === first[length])) length++;
  // Do not end the prefix within a UTF-8 character, which would be shown as an escape.
  while (length > 0 && ((first[length] ?? 0) & 0xc0) === 0x80) length--;
  return { prefix: first.subarray(0, length) };
}

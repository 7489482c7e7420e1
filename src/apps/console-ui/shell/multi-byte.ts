/**
 * The build puts this file in the place of `@exodus/bytes/multi-byte.js`. Unlike Node.js, browsers
 * have the whole tables of East Asian encodings.
 */

/** Big5 has four codes for a letter with an accent. Chromium decodes them as these broken pairs. */
const BROKEN_PAIRS = /[\x93\xb3][\udf04\udf0c]/g;
const MENDED: Readonly<Record<string, string>> = {
  "\x93\udf04": "\xca\u0304",
  "\x93\udf0c": "\xca\u030c",
  "\xb3\udf04": "\xea\u0304",
  "\xb3\udf0c": "\xea\u030c",
};

/** The function throws for bytes that are not in the encoding, or with `loose` gives U+FFFD. */
export function createMultibyteDecoder(
  encoding: string,
  loose = false,
): (bytes: Uint8Array) => string {
  const decoder = new TextDecoder(encoding, { fatal: !loose });
  return (bytes) => decoder.decode(bytes).replace(BROKEN_PAIRS, (pair) => MENDED[pair]!);
}

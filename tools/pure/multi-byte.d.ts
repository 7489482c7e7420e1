/** Stands in for the types of `@exodus/bytes/multi-byte.js`, which would bring in Node's types. */
export function createMultibyteDecoder(
  encoding: string,
  loose?: boolean,
): (bytes: Uint8Array) => string;

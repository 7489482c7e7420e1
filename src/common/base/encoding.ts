export type Encoding = "utf-8" | "utf-16le" | "utf-16be";

/** The encoding that a byte order mark at the beginning of a text names; UTF-8 without a mark. */
export function encodingOf([first, second]: Uint8Array): Encoding {
  if (first === 0xff && second === 0xfe) return "utf-16le";
  return first === 0xfe && second === 0xff ? "utf-16be" : "utf-8";
}

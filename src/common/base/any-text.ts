/**
 * Texts that need not be UTF-8: arguments of a command, and names that etcd before 3.7 has stored.
 * Each byte that is not valid UTF-8 (a "stray" byte) becomes a lone surrogate, U+DC00 plus the
 * byte, which no UTF-8 decodes to. So different bytes are different texts, and are written as they
 * were read.
 */
import { bytesToText, concatBytes, textToBytes } from "./bytes.ts";
import { runeBytes } from "./quote.ts";

const STRAY_BASE = 0xdc00;
const STRAY = /([\udc80-\udcff])/u;

export function bytesToAnyText(bytes: Uint8Array): string {
  const plain = bytesToText(bytes);
  if (!plain.includes("\ufffd")) return plain;
  let text = "";
  let start = 0;
  for (let at = 0; at < bytes.length; ) {
    const size = runeBytes(bytes, at);
    if (size === 0) {
      if (start < at) text += bytesToText(bytes.subarray(start, at));
      text += String.fromCharCode(STRAY_BASE + bytes[at]!);
      start = at + 1;
    }
    at += size || 1;
  }
  return text + bytesToText(bytes.subarray(start));
}

export function anyTextToBytes(text: string): Uint8Array {
  if (text.isWellFormed()) return textToBytes(text);
  const parts = text.split(STRAY);
  return concatBytes(
    parts.map((part, i) =>
      i % 2 === 0 ? textToBytes(part) : Uint8Array.of(part.charCodeAt(0) - STRAY_BASE),
    ),
  );
}

export type Encoding = "utf-8" | "utf-16le" | "utf-16be";

/** The encoding that a byte order mark at the beginning of a text names; UTF-8 without a mark. */
export function encodingOf([first, second]: Uint8Array): Encoding {
  if (first === 0xff && second === 0xfe) return "utf-16le";
  return first === 0xfe && second === 0xff ? "utf-16be" : "utf-8";
}

/** Formats values for people. No result contains a terminal control character. */
import { isUtf8 } from "node:buffer";
import { bytesToText, hexDump, indentJson, isJson, readableText } from "../../common/base/index.ts";

/** A hex dump shows at most this many bytes, unless the style has `whole`. */
const DUMP_BYTES_MAX = 256;

export interface ValueStyle {
  /** Shows every value as a hex dump, even one that is text. */
  readonly hex: boolean;
  /** Shows all bytes of a binary value. */
  readonly whole: boolean;
}

/** The lines of a value: indented JSON, text, or a hex dump. An empty value has none. */
export function valueLines(value: Uint8Array, { hex, whole }: ValueStyle): string[] {
  if (value.length === 0) return [];
  if (hex || value.includes(0) || !isUtf8(value)) {
    const hidden = whole ? 0 : value.length - DUMP_BYTES_MAX;
    if (hidden <= 0) return hexDump(value);
    return [...hexDump(value.subarray(0, DUMP_BYTES_MAX)), `(${hidden} more bytes: see --hex)`];
  }
  const text = bytesToText(value);
  return (isJson(text) ? indentJson(text) : text.replace(/\n$/, "")).split("\n").map(readableText);
}

/** Keys, values and times for people. No result contains a character that steers a terminal. */
import { isUtf8 } from "node:buffer";
import { bytesToHex, bytesToText, quoteBytes, readableText } from "../../../common/base/index.ts";

const DUMP_LINE_BYTES = 16;
/** Binary values are cut here, unless the whole value is asked for. */
const DUMP_BYTES_MAX = 256;
/** Deeper JSON is not indented further, or the output would grow with the square of its size. */
const JSON_DEPTH_MAX = 32;

export interface ValueStyle {
  /** Shows text as bytes, too. */
  readonly hex: boolean;
  /** Shows all bytes of a binary value. */
  readonly whole: boolean;
}

/** A key as it is, or in Go's quotes if a part of it would be invisible or ambiguous. */
export function readableKey(key: Uint8Array): string {
  const quoted = quoteBytes(key);
  return /\\|^" | "$/.test(quoted) ? quoted : quoted.slice(1, -1);
}

/** The lines of a value: indented JSON, text, or a hex dump. An empty value has none. */
export function valueLines(value: Uint8Array, { hex, whole }: ValueStyle): string[] {
  if (value.length === 0) return [];
  if (hex || value.includes(0) || !isUtf8(value)) {
    return hexDump(value, whole ? value.length : DUMP_BYTES_MAX);
  }
  const text = bytesToText(value);
  return (isJson(text) ? indentJson(text) : text.replace(/\n$/, "")).split("\n").map(readableText);
}

function isJson(text: string): boolean {
  if (!/^\s*[[{]/.test(text)) return false;
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Changes only white space. `JSON.stringify` would round long numbers and reorder members. */
function indentJson(json: string): string {
  let depth = 0;
  const newline = (): string => `\n${"  ".repeat(Math.min(depth, JSON_DEPTH_MAX))}`;
  return json.replace(/"[^"\\]*(?:\\.[^"\\]*)*"?|[[{]\s*[\]}]|[[\]{},:]|\s+/g, (token) => {
    switch (token) {
      case "{":
      case "[":
        depth++;
        return token + newline();
      case "}":
      case "]":
        depth--;
        return newline() + token;
      case ",":
        return token + newline();
      case ":":
        return ": ";
      default:
        return token.startsWith('"') ? token : token.replace(/\s+/, "");
    }
  });
}

function hexDump(value: Uint8Array, bytesMax: number): string[] {
  const lines: string[] = [];
  for (let at = 0; at < Math.min(value.length, bytesMax); at += DUMP_LINE_BYTES) {
    const bytes = value.subarray(at, at + DUMP_LINE_BYTES);
    const hex = bytesToHex(bytes).replace(/../g, "$& ");
    const ascii = String.fromCharCode(...bytes).replace(/[^ -~]/g, ".");
    lines.push(`${at.toString(16).padStart(6, "0")}  ${hex.padEnd(3 * DUMP_LINE_BYTES)} ${ascii}`);
  }
  if (value.length > bytesMax) lines.push(`(${value.length - bytesMax} more bytes: see --hex)`);
  return lines;
}

/** A time in its two largest units, rounded down: `45s`, `3m20s`, `5h`, `2d7h`. */
export function readableTime(ms: number): string {
  const seconds = Math.floor(ms / 1000);
  const counts = [seconds / 86_400, (seconds / 3600) % 24, (seconds / 60) % 60, seconds % 60];
  const parts = counts.map((count, unit) => (count < 1 ? "" : Math.floor(count) + "dhms"[unit]!));
  const first = parts.findIndex((part) => part !== "");
  return first < 0 ? "0s" : parts.slice(first, first + 2).join("");
}

/** Stored values laid out for people, in a terminal or on a page. */
import { bytesToHex } from "../bytes.ts";

const DUMP_LINE_BYTES = 16;
/** Deeper JSON is not indented further, or the output would grow with the square of its size. */
const JSON_DEPTH_MAX = 32;

/** Whether the text is a valid JSON object or array. Other JSON values do not count. */
export function isJson(text: string): boolean {
  if (!/^\s*[[{]/.test(text)) return false;
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/**
 * Indents JSON text, and changes only its white space. Parsing it for `JSON.stringify` would round
 * long numbers and reorder members.
 */
export function indentJson(json: string): string {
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

/**
 * Lines of 16 bytes each: the offset, the bytes in hex, and the bytes as ASCII with a dot for each
 * unprintable one.
 */
export function hexDump(value: Uint8Array): string[] {
  const lines: string[] = [];
  for (let at = 0; at < value.length; at += DUMP_LINE_BYTES) {
    const bytes = value.subarray(at, at + DUMP_LINE_BYTES);
    const hex = bytesToHex(bytes).replace(/../g, "$& ");
    const ascii = String.fromCharCode(...bytes).replace(/[^ -~]/g, ".");
    lines.push(`${at.toString(16).padStart(6, "0")}  ${hex.padEnd(3 * DUMP_LINE_BYTES)} ${ascii}`);
  }
  return lines;
}

/**
 * Converts a value to the text of an editor, and back. The round trip gives the same bytes, so a
 * save changes only what the user has edited.
 */
import {
  anyTextToBytes,
  bytesToAnyText,
  bytesToHex,
  hexToBytes,
} from "../../../../common/base/index.ts";

/**
 * In the notation `text`, bytes that are not UTF-8 are kept as by `bytesToAnyText`, and a CR is an
 * ordinary character. `crlf` is for values whose lines all end with CRLF: the editor's text has LF
 * instead, and every LF is saved as CRLF, so new lines match the old ones.
 */
export interface Draft {
  readonly notation: "text" | "crlf" | "hex";
  readonly text: string;
}

export function textDraft(value: Uint8Array): Draft {
  const text = bytesToAnyText(value);
  const isCrlf = text.includes("\r\n") && !/(?<!\r)\n/.test(text);
  if (!isCrlf) return { notation: "text", text };
  return { notation: "crlf", text: text.replaceAll("\r\n", "\n") };
}

/** A value as hex digits for the editor, with 16 bytes in a line. */
export function hexDraft(value: Uint8Array): Draft {
  const lines = bytesToHex(value).match(/.{1,32}/g) ?? [];
  return { notation: "hex", text: lines.map((line) => line.match(/../g)!.join(" ")).join("\n") };
}

/** Why the draft cannot be converted to bytes; undefined if it can. */
export function problemOf({ notation, text }: Draft): string | undefined {
  if (notation !== "hex") return undefined;
  for (const { 0: word, index } of text.matchAll(/\S+/g)) {
    if (word.length % 2 === 0 && !/[^\da-f]/i.test(word)) continue;
    const line = text.slice(0, index).split("\n").length;
    return `Line ${line}: each byte needs two digits from 0 to 9 and a to f.`;
  }
  return undefined;
}

/** The bytes of a draft, which must have passed `problemOf`. */
export function bytesOf({ notation, text }: Draft): Uint8Array {
  if (notation === "hex") return hexToBytes(text.replaceAll(/\s/g, ""));
  return anyTextToBytes(notation === "crlf" ? text.replaceAll("\n", "\r\n") : text);
}

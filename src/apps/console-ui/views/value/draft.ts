/**
 * A value as the text of an editor, and back. The way back gives the same bytes, so a save changes
 * only what the person has changed.
 */
import {
  anyTextToBytes,
  bytesToAnyText,
  bytesToHex,
  hexToBytes,
} from "../../../../common/base/index.ts";

/**
 * In `text`, stray bytes are as in `bytesToAnyText`, and a CR is a character like any other. `crlf`
 * is for values whose lines all end with CRLF: the text has LF there, so new lines get CRLF, too.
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

/** 16 bytes in a line. */
export function hexDraft(value: Uint8Array): Draft {
  const lines = bytesToHex(value).match(/.{1,32}/g) ?? [];
  return { notation: "hex", text: lines.map((line) => line.match(/../g)!.join(" ")).join("\n") };
}

/** Why the draft stands for no bytes, if that is so. */
export function problemOf({ notation, text }: Draft): string | undefined {
  if (notation !== "hex") return undefined;
  for (const { 0: word, index } of text.matchAll(/\S+/g)) {
    if (word.length % 2 === 0 && !/[^\da-f]/i.test(word)) continue;
    const line = text.slice(0, index).split("\n").length;
    return `Line ${line}: each byte needs two digits from 0 to 9 and a to f.`;
  }
  return undefined;
}

/** The draft must have no problem. */
export function bytesOf({ notation, text }: Draft): Uint8Array {
  if (notation === "hex") return hexToBytes(text.replaceAll(/\s/g, ""));
  return anyTextToBytes(notation === "crlf" ? text.replaceAll("\n", "\r\n") : text);
}

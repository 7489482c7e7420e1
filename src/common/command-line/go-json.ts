import { bytesToBase64, isJsonNumber } from "../base/index.ts";

/**
 * JSON as Go's `encoding/json` writes it: a bigint as a number, bytes as base64, and `<`, `>`, `&`,
 * U+2028 and U+2029 as `\u` escapes.
 */

/** Text that is already JSON. `goJson` inserts it unchanged. */
export class RawJson {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** Encodes a value as JSON. Members that are undefined are left out; those that are null stay. */
export function goJson(value: unknown): string {
  if (value instanceof RawJson) return value.text;
  if (value instanceof Uint8Array) return `"${bytesToBase64(value)}"`;
  if (typeof value === "string") return quote(value);
  if (typeof value !== "object" || value === null) return String(value);
  if (isJsonNumber(value)) return value.rawJSON;
  if (Array.isArray(value)) return `[${value.map(goJson).join(",")}]`;
  const members = Object.entries(value).filter(([, member]) => member !== undefined);
  return `{${members.map(([name, member]) => `${quote(name)}:${goJson(member)}`).join(",")}}`;
}

function quote(text: string): string {
  return JSON.stringify(text).replace(
    /[<>&\u2028\u2029]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

import { isUtf8 } from "node:buffer";
import { bytesToBase64, bytesToText } from "../../../common/base/index.ts";
import type { api } from "../../../wire/proto/index.ts";

/**
 * JSON on one line. Also escapes characters that a terminal takes for commands, or that end a line.
 */
export function jsonText(value: unknown): string {
  const escaped = (control: string) => `\\u${control.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return JSON.stringify(value).replaceAll(/[\u007f-\u009f\u2028\u2029]/g, escaped);
}

/** Characters in one piece of a long text. Escaping all of them takes a millisecond. */
export const PIECE_CHARS = 4096;

const isLong = (value: unknown): value is string =>
  typeof value === "string" && value.length > PIECE_CHARS;

/** The JSON of an object, with its long texts in pieces. */
function* jsonPieces(object: object): Generator<string> {
  if (!Object.values(object).some(isLong)) return yield jsonText(object);
  let separator = "{";
  for (const [name, value] of Object.entries(object)) {
    if (value === undefined) continue;
    yield `${separator}${jsonText(name)}:`;
    yield* isLong(value) ? textPieces(value) : [jsonText(value)];
    separator = ",";
  }
  yield "}";
}

/**
 * Yields a JSON string in pieces. A surrogate pair that is split between two pieces becomes two
 * escapes, which a parser joins again (RFC 8259 §7).
 */
function* textPieces(text: string): Generator<string> {
  yield '"';
  for (let at = 0; at < text.length; at += PIECE_CHARS) {
    yield jsonText(text.slice(at, at + PIECE_CHARS)).slice(1, -1);
  }
  yield '"';
}

/** The JSON of a list, in short pieces. */
export function* jsonList<T>(items: Iterable<T>, toJson: (item: T) => object): Generator<string> {
  let separator = "[";
  for (const item of items) {
    yield separator;
    yield* jsonPieces(toJson(item));
    separator = ",";
  }
  yield separator === "[" ? "[]" : "]";
}

/** The JSON of an object whose last member is a list. `start` is the text up to that list. */
export function* listed<T>(start: string, items: Iterable<T>, toJson: (item: T) => object) {
  yield start;
  yield* jsonList(items, toJson);
  yield "}";
}

export function keyJson(key: Uint8Array): { key: string } | { keyBase64: string } {
  return isUtf8(key) ? { key: bytesToText(key) } : { keyBase64: bytesToBase64(key) };
}

function valueJson(value: Uint8Array): object {
  return isUtf8(value) ? { value: bytesToText(value) } : { valueBase64: bytesToBase64(value) };
}

/** A key with its value and its revisions. The lease is in hex, as quordctl takes it. */
export function pairJson(pair: api.KeyValue, { hasValue } = { hasValue: true }): object {
  const { key, value, createRevision, modRevision, version, lease } = pair;
  return {
    ...keyJson(key),
    ...(hasValue && valueJson(value)),
    modRevision,
    createRevision,
    version,
    lease: lease === 0n ? undefined : lease.toString(16),
  };
}

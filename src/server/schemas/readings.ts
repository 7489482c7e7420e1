/** Reads a stored value as `watchConfig` does; see `src/client/sdk/config/tree.ts`. */

export interface Reading {
  readonly value: unknown;
  /** The value is JSON, and this is its text. That counts only if the schema asks for a string. */
  readonly isFallback: boolean;
}

/** Only a text with a long number or a long exponent can have a number that loses digits. */
const MAY_NOT_FIT = /\d{16}|\de[+-]?\d{3}/i;

/** The things that a text may mean, the most likely one first. */
export function* readingsOf(text: string): Generator<Reading, void> {
  const json = text.replace(/^\uFEFF/, "");
  let value: unknown;
  try {
    value = JSON.parse(json);
  } catch {
    return yield { value: text, isFallback: false };
  }
  yield { value, isFallback: false };
  if (typeof value === "string") return;
  if (typeof value === "object" && MAY_NOT_FIT.test(json)) {
    yield { value: JSON.parse(json, longNumberAsText), isFallback: false };
  }
  yield { value: text, isFallback: true };
}

function longNumberAsText(_: string, value: unknown, { source = "" } = {}): unknown {
  if (typeof value !== "number") return value;
  const fits = /^-?\d+$/.test(source) ? Number.isSafeInteger(value) : Number.isFinite(value);
  return fits ? value : source;
}

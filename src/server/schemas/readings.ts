/** Reads a stored value as `watchConfig` does; see `src/client/sdk/config/tree.ts`. */

export interface Reading {
  readonly value: unknown;
  /** The value is JSON, and this is its text. That counts only if the schema asks for a string. */
  readonly isFallback: boolean;
}

/** Only a text with a long integer or a long exponent can have a number that loses digits. */
const MAY_NOT_FIT = /(?<![\d.])\d{16}|\de[+-]?\d{3}/i;

/** The things that a text may mean, the most likely one first. */
export function* readingsOf(text: string): Generator<Reading, void> {
  const json = text.replace(/^\uFEFF/, "");
  let value: unknown;
  try {
    value = JSON.parse(json);
  } catch {
    return yield { value: text, isFallback: false };
  }
  const mayNotFit = MAY_NOT_FIT.test(json);
  if (mayNotFit) value = parseKeeping(json, keepsDigits);
  yield { value, isFallback: false };
  if (typeof value === "string") return;
  if (typeof value === "object" && mayNotFit) {
    yield { value: parseKeeping(json, fits), isFallback: false };
  }
  yield { value: text, isFallback: true };
}

/** Parses JSON. A number that `isKept` denies becomes its text. */
function parseKeeping(json: string, isKept: typeof fits): unknown {
  return JSON.parse(json, (_, value: unknown, { source = "" } = {}) =>
    typeof value !== "number" || isKept(value, source) ? value : source,
  );
}

/** An integer must be a safe one. A fraction may be rounded, but not to infinity or to zero. */
function fits(value: number, source: string): boolean {
  if (/^-?\d+$/.test(source)) return Number.isSafeInteger(value);
  return value === 0 ? !/^[-0.]*[1-9]/.test(source) : Number.isFinite(value);
}

function keepsDigits(value: number, source: string): boolean {
  if (fits(value, source) || String(value) === source) return true;
  return Number.isFinite(value) && String(BigInt(value)) === source;
}

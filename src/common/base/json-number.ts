/** Makes `JSON.stringify` write a bigint as a JSON number, as etcd's logs do with a `uint64`. */
export function jsonNumber(value: bigint): object {
  const json = JSON as typeof JSON & { rawJSON(text: string): object };
  return json.rawJSON(String(value));
}

/**
 * A JSON number that a JavaScript number may not hold: an integer that is not a safe one, or any
 * number that becomes infinite or zero. Other fractions may be rounded.
 */
export interface UnsafeNumber {
  readonly value: number;
  /** The number as the JSON text spells it. */
  readonly source: string;
  /** Whether `value` is printed as `source` again. */
  readonly printsSame: boolean;
  /** Whether `value` is exactly the integer that `source` spells. */
  readonly isExact: boolean;
}

/**
 * Only a text with a long integer part, many zeros after a point, or a long exponent needs the
 * slower parse with a reviver.
 */
const MAY_BE_UNSAFE = /(?<![\d.])\d{16}|\.0{16}|\de[+-]?\d{3}/i;

/** Like `JSON.parse`, but `onUnsafe` gives the value of each unsafe number. Throws SyntaxError. */
export function parseJsonWith(text: string, onUnsafe: (number: UnsafeNumber) => unknown): unknown {
  // Editors on Windows put a byte order mark before JSON.
  const json = text.replace(/^\uFEFF/, "");
  if (!MAY_BE_UNSAFE.test(json)) return JSON.parse(json);
  return JSON.parse(json, (_name, value: unknown, context?: { source?: string }) => {
    if (typeof value !== "number") return value;
    const source = context?.source ?? String(value);
    if (isSafe(value, source)) return value;
    const isExact = Number.isFinite(value) && String(BigInt(value)) === source;
    return onUnsafe({ value, source, printsSame: String(value) === source, isExact });
  });
}

function isSafe(value: number, source: string): boolean {
  if (/^-?\d+$/.test(source)) return Number.isSafeInteger(value);
  return value === 0 ? !/^[-0.]*[1-9]/.test(source) : Number.isFinite(value);
}

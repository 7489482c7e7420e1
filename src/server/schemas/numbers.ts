/**
 * Exact arithmetic. A long integer is a bigint in a value, and raw JSON in a schema, as
 * `parseExactJson` makes it.
 */
import { parseJsonWith } from "../../common/base/index.ts";

export type Numeric = number | bigint;

export function isNumeric(value: unknown): value is Numeric {
  return typeof value === "number" || typeof value === "bigint";
}

/** A part of a schema with its long integers as bigints. */
export function withBigInts(part: unknown): unknown {
  return parseJsonWith(JSON.stringify(part), ({ integer, value }) => integer ?? value);
}

/**
 * Like `withBigInts`, but an integer that is spelt as a double prints becomes that double's exact
 * value. `JSON.stringify` writes 2 ** 60 as 1152921504606847000, which is 24 more, and releases
 * before 0.9.1 stored all schemas so.
 */
export function beforePrinting(part: unknown): unknown {
  return parseJsonWith(JSON.stringify(part), ({ integer, value, printsSame }) =>
    printsSame ? BigInt(value) : (integer ?? value),
  );
}

/** A part of a schema with plain numbers only, for ajv. */
export function rounded(part: unknown): unknown {
  return JSON.parse(JSON.stringify(part));
}

/** Gives equal numbers one form: `1e23` becomes the bigint with 23 zeros. */
export function normalized(value: Numeric): Numeric {
  if (!Number.isInteger(value) || Number.isSafeInteger(value)) return value;
  const { digits, exponent } = decimalOf(value);
  return digits * 10n ** BigInt(exponent);
}

/** Divides the decimal numbers as they are written, and not their binary approximations. */
export function isMultiple(value: Numeric, divisor: Numeric): boolean {
  if (divisor === Infinity) return value === 0;
  const [a, b] = [decimalOf(value), decimalOf(divisor)];
  const least = Math.min(a.exponent, b.exponent);
  const scaled = ({ digits, exponent }: typeof a) => digits * 10n ** BigInt(exponent - least);
  return scaled(a) % scaled(b) === 0n;
}

function decimalOf(value: Numeric): { digits: bigint; exponent: number } {
  if (typeof value === "bigint") return { digits: value, exponent: 0 };
  const [mantissa, exponent] = value.toExponential().split("e");
  const [whole, fraction = ""] = mantissa!.split(".");
  return { digits: BigInt(whole + fraction), exponent: Number(exponent) - fraction.length };
}

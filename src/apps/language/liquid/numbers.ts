/** Stored text as a number. A setting often is a number or a word, such as `4` or `auto`. */
import { Drop, toValue } from "liquidjs";
import { Ambiguous } from "./ambiguity.ts";

export class NotANumber extends Ambiguous {
  constructor() {
    super("the value is not a number; the filter seconds reads a duration such as 30s");
  }
}

/**
 * The result of arithmetic on text that is no number. It fails only when it is used, because a
 * template may compute first and ask for `auto` afterwards.
 */
export class NoResult extends Drop {
  override valueOf = (): never => {
    throw new NotANumber();
  };
  toJSON = this.valueOf;
}

/** Whether a value is a number, or text that spells one. */
export function isNumeric(drop: unknown): boolean {
  const value: unknown = toValue(drop);
  const isText = typeof value === "string" && value.trim() !== "";
  return (isText || typeof value === "number") && Number.isFinite(Number(value));
}

/** The number that a value is or spells. Throws for other values, which Liquid would take for 0. */
export function numberOf(value: unknown): number {
  if (isNumeric(value)) return Number(toValue(value));
  throw new NotANumber();
}

/**
 * Returns a result of arithmetic; throws if it is NaN or beyond ±2^53. With `isRounded`, a fraction
 * is rounded to 15 digits, so that 1.1 times 100 gives exactly 110.
 */
export function exact(result: number, { isRounded = true } = {}): number {
  if (!(Math.abs(result) <= Number.MAX_SAFE_INTEGER)) {
    throw new Error("a number is above 2^53, or comes of a division by 0 or a missing operand");
  }
  return isRounded && !Number.isInteger(result) ? Number(result.toPrecision(15)) : result;
}

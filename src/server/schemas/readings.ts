/** Reads a stored value as `watchConfig` does; see `src/client/sdk/config/tree.ts`. */
import { parseJsonWith } from "../../common/base/index.ts";

export interface Reading {
  readonly value: unknown;
  /** The value is JSON, and this is its text. That counts only if the schema asks for a string. */
  readonly isFallback: boolean;
}

/** The things that a text may mean, the most likely one first. */
export function* readingsOf(text: string): Generator<Reading, void> {
  let value: unknown;
  let hasUnsafe = false;
  try {
    value = parseJsonWith(text, (number) => {
      hasUnsafe = true;
      return number.printsSame || number.isExact || isLongFraction(number.source)
        ? number.value
        : number.source;
    });
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    return yield { value: text, isFallback: false };
  }
  yield { value, isFallback: false };
  if (typeof value === "string") return;
  if (typeof value === "object" && hasUnsafe) {
    yield { value: parseJsonWith(text, ({ source }) => source), isFallback: false };
  }
  yield { value: text, isFallback: true };
}

/**
 * Whether an unsafe number becomes 0 by its hundreds of zeros, and not by its exponent. Stored
 * policies accept it as a number, although `watchConfig` reads it as text.
 */
function isLongFraction(source: string): boolean {
  return /^-?0\.\d+(?:e[+-]?\d\d?)?$/i.test(source);
}

/** Reads a stored value as `watchConfig` does; see `src/client/sdk/config/tree.ts`. */
import { parseJsonWith, type UnsafeNumber } from "../../common/base/index.ts";

export interface Reading {
  readonly value: unknown;
  /** The value is JSON, and this is its text. That counts only if the schema asks for a string. */
  readonly isFallback: boolean;
}

/** The things that a text may mean, the most likely one first. Long integers are bigints. */
export function* readingsOf(text: string): Generator<Reading, void> {
  let value: unknown;
  let hasUnsafe = false;
  try {
    value = parseJsonWith(text, (number) => {
      hasUnsafe = true;
      return number.integer ?? numberOrText(number);
    });
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    return yield { value: text, isFallback: false };
  }
  yield { value, isFallback: false };
  if (typeof value === "string") return;
  if (hasUnsafe) {
    const isFallback = typeof value !== "object";
    yield { value: parseJsonWith(text, numberOrText), isFallback };
    yield { value: parseJsonWith(text, ({ source }) => source), isFallback };
  }
  yield { value: text, isFallback: true };
}

function numberOrText({ fitsDouble, integer, value, source }: UnsafeNumber): unknown {
  return fitsDouble ? (integer ?? value) : source;
}

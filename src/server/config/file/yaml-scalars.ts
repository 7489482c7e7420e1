import { GoTextError, parseInt64, parseUint64 } from "../../../common/command-line/index.ts";

const NAMED = new Map<string, unknown>([
  ...named(null, "", "~", "null", "Null", "NULL"),
  ...named(true, "y", "Y", "yes", "Yes", "YES", "true", "True", "TRUE", "on", "On", "ON"),
  ...named(false, "n", "N", "no", "No", "NO", "false", "False", "FALSE", "off", "Off", "OFF"),
  ...named(Number.NaN, ".nan", ".NaN", ".NAN"),
  ...named(Number.POSITIVE_INFINITY, ".inf", ".Inf", ".INF", "+.inf", "+.Inf", "+.INF"),
  ...named(Number.NEGATIVE_INFINITY, "-.inf", "-.Inf", "-.INF"),
]);

function named(value: unknown, ...texts: string[]): [string, unknown][] {
  return texts.map((text) => [text, value]);
}

const FLOAT = /^[-+]?(\.[0-9]+|[0-9]+(\.[0-9]*)?)([eE][-+]?[0-9]+)?$/;

/**
 * The value of a scalar without quotes, by the rules of go-yaml 2. Whole numbers, in all of Go's
 * notations, become bigints; dates and times of day stay texts.
 */
export function plainValue(text: string): unknown {
  if (NAMED.has(text)) return NAMED.get(text);
  if (!/^[-+.0-9]/.test(text)) return text;
  const digits = text.replaceAll("_", "");
  const float = FLOAT.test(digits) ? Number(digits) : Number.NaN;
  return wholeNumber(digits) ?? (Number.isFinite(float) ? float : text);
}

function wholeNumber(digits: string): bigint | undefined {
  for (const parse of [parseInt64, parseUint64]) {
    try {
      return parse(digits, 0);
    } catch (error) {
      if (!(error instanceof GoTextError)) throw error;
    }
  }
  return undefined;
}

/**
 * The keywords that replace ajv's own. Those know no bigint, deny that 0.07 is a multiple of 0.01,
 * compare all pairs of items, and deny that two objects with a property `constructor` are equal.
 */
import { _, type Ajv, type KeywordCxt } from "ajv";
import { unsafeNumberOf } from "../../common/base/index.ts";
import {
  beforePrinting,
  isMultiple,
  isNumeric,
  normalized,
  type Numeric,
  withBigInts,
} from "./numbers.ts";

type Check = (value: unknown) => boolean;

/**
 * Each function makes a check of its keyword's value, which it also gets as `beforePrinting` reads
 * it. They run in this order.
 */
const KEYWORDS: Readonly<Record<string, (rule: never, unprinted: never) => Check>> = {
  types: (types: string[]) => (value) => types.some((type) => hasType(value, type)),
  const: (one: unknown, unprinted: unknown) => isAmong([one, unprinted]),
  enum: (all: unknown[], unprinted: unknown[]) => isAmong([...all, ...unprinted]),
  maximum: forNumbers((value, limit, unprinted) => value <= limit || value === unprinted),
  minimum: forNumbers((value, limit, unprinted) => value >= limit || value === unprinted),
  exclusiveMaximum: forNumbers((value, limit) => value < limit),
  exclusiveMinimum: forNumbers((value, limit) => value > limit),
  multipleOf: forNumbers((value, ...divisors) => divisors.some((each) => isMultiple(value, each))),
  uniqueItems: (isDemanded: boolean) => (value) =>
    !isDemanded || !Array.isArray(value) || new Set(value.map(canonical)).size === value.length,
};

export const OWN_KEYWORDS: ReadonlySet<string> = new Set(Object.keys(KEYWORDS));

export function replaceKeywords(ajv: Ajv): void {
  // The code refers to one list, since ajv needs quadratic time for many references.
  const checks: Check[] = [];
  for (const [keyword, checkOf] of Object.entries(KEYWORDS)) {
    const code = (context: KeywordCxt): void => {
      const rule: unknown = context.schema;
      const check = checkOf(withBigInts(rule) as never, beforePrinting(rule) as never);
      const at = checks.push(check) - 1;
      const list = context.gen.scopeValue("keyword", { ref: checks });
      context.pass(_`${list}[${at}](${context.data})`);
    };
    ajv.removeKeyword(keyword).addKeyword({ keyword, before: "not", code });
  }
}

/** A program reads a `number` into a double, so an integer that would lose digits there is none. */
function hasType(value: unknown, type: string): boolean {
  if (typeof value === "bigint")
    return type === "integer" || (type === "number" && unsafeNumberOf(`${value}`).fitsDouble);
  if (type === "integer") return Number.isInteger(value);
  return type === (value === null ? "null" : Array.isArray(value) ? "array" : typeof value);
}

function forNumbers(
  holds: (value: Numeric, rule: Numeric, unprinted: Numeric) => boolean,
): (rule: Numeric, unprinted: Numeric) => Check {
  return (rule, unprinted) => (value) =>
    !isNumeric(value) || holds(normalized(value), normalized(rule), unprinted);
}

function isAmong(allowed: readonly unknown[]): Check {
  const texts = new Set(allowed.map(canonical));
  const hasObjects = allowed.some(isObject);
  return (value) => (hasObjects || !isObject(value)) && texts.has(canonical(value));
}

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}

/** A text that is the same for equal values, whatever the order of their properties. */
function canonical(value: unknown): string {
  if (isNumeric(value)) return `${normalized(value)}`;
  if (!isObject(value)) return JSON.stringify(value);
  if (Array.isArray(value)) return `[${value.map(canonical)}]`;
  return `{${Object.entries(value).map(canonical).sort()}}`;
}

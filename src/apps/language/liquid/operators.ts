/** Comparisons. Stored values are text, so `"1" == 1` holds here, and `"30s" > 5` is an error. */
import { defaultOperators, Drop, toValue, toValueSync } from "liquidjs";
import { Ambiguous, somePasses } from "./ambiguity.ts";
import { isNumeric, NotANumber, numberOf } from "./numbers.ts";
import { isDictionary, structureOf } from "./values.ts";

const TRUE = /^(?:true|yes|on|1)$/i;
const FALSE = /^(?:false|no|off|0)$/i;
/** A duration, a size or a share, such as `30s` or `1.5 GiB`. Their order as text would mislead. */
const QUANTITY = /^-?(?:\d[\d.]{0,20} ?(?:[nu\xb5m]?s|sec|min|[hdwb%]|[kmgt]i?b?)){1,4}$/i;
/** Captures what follows a number, if no further digit does. */
const UNIT = /^-?\d+(?:\.\d+)? ?([a-z\xb5%/]+)$/i;
/**
 * Integers of this length, such as ids, are compared as BigInt, since a number would round them.
 */
const LONG_INTEGER = /^-?\d{16,99}$/;

export const OPERATORS: typeof defaultOperators = {
  ...defaultOperators,
  "==": equals,
  "!=": (left: unknown, right: unknown) => !equals(left, right),
  "<": (left: unknown, right: unknown) => order(left, right) < 0,
  "<=": (left: unknown, right: unknown) => order(left, right) <= 0,
  ">": (left: unknown, right: unknown) => order(left, right) > 0,
  ">=": (left: unknown, right: unknown) => order(left, right) >= 0,
  contains,
};

/**
 * The operator `==`. Text equals the number or the boolean that it spells, and no other. Throws
 * `Ambiguous` for text that may be meant as that value, as in `"30s" == 30` or `"enabled" == true`.
 */
export function equals(left: unknown, right: unknown): boolean {
  if (isKeyword(left) || isKeyword(right)) {
    const usual = defaultOperators["=="] as (a: unknown, b: unknown) => never;
    return toValueSync(usual(structureOf(left), structureOf(right)));
  }
  const [a, b]: unknown[] = [left, right].map(toValue);
  if (Array.isArray(a) || Array.isArray(b)) {
    const [first, second] = [structureOf(left), structureOf(right)];
    if (!Array.isArray(first) || !Array.isArray(second)) return false;
    return first.length === second.length && first.every((it, i) => equals(it, second[i]));
  }
  const areFilled = [a, b].every((it) => typeof it !== "object" && it !== undefined && it !== "");
  if (typeof a === typeof b || !areFilled) return a === b;
  const isTextFirst = typeof a === "string" || typeof b === "boolean";
  const [text, wanted] = isTextFirst ? [a, b] : [b, a];
  return spells(`${text}`.trim(), wanted);
}

function spells(text: string, wanted: unknown): boolean {
  const [isTrue, isFalse] = [TRUE.test(text), FALSE.test(text)];
  // Templates also use `false` and 0 for "not set", and compare those with any text.
  if (wanted === false) return isFalse;
  if (wanted === true) {
    if (isTrue || isFalse) return isTrue;
    throw new Ambiguous('the value is neither true nor false; to compare text, write x == "true"');
  }
  if (isNumeric(text)) return numberOf(text) === wanted;
  // `auto` is simply not 1, but `1s` or `true` might be meant as 1.
  const mayBeMeant =
    wanted === 0 ? isFalse || parseFloat(text) === 0 : (wanted === 1 && isTrue) || UNIT.test(text);
  if (mayBeMeant) throw new NotANumber();
  return false;
}

/**
 * Below 0 if the left value comes first. NaN if the two have no order, as a number and `nil`.
 * Throws `NotANumber` for a word and a number, or if the order depends on what a unit means.
 */
function order(left: unknown, right: unknown): number {
  if (isKeyword(left) || isKeyword(right)) return Number.NaN;
  const both: unknown[] = [left, right].map(toValue);
  const [a, b] = both;
  if (both.every((it) => typeof it === "string" && LONG_INTEGER.test(it))) {
    return Number(BigInt(a as string) - BigInt(b as string));
  }
  if (both.every(isNumeric)) return numberOf(a) - numberOf(b);
  if (isUnitIrrelevant(a, b) || isUnitIrrelevant(b, a))
    return parseFloat(`${a}`) - parseFloat(`${b}`);
  if (typeof a === "string" && typeof b === "string") {
    if (![a, b].every((it) => isNumeric(it) || QUANTITY.test(it)))
      return a < b ? -1 : Number(a > b);
  }
  if (both.some((it) => (it ?? "") === "" || typeof it === "boolean")) return Number(a) - Number(b);
  throw new NotANumber();
}

/** Whether `a` is a number with a unit, and `b` is 0 or has the same unit. */
function isUnitIrrelevant(a: unknown, b: unknown): boolean {
  const [unit, other] = [a, b].map((it) =>
    typeof it === "string" ? UNIT.exec(it)?.[1] : undefined,
  );
  return unit !== undefined && (unit === other || b === 0 || b === "0");
}

/**
 * The operator `contains`: finds an item in a list, a name in a map, or a substring in text. Text
 * that holds a flat JSON list is searched by item, unless `part` has JSON's quotes itself.
 */
export function contains(whole: unknown, part: unknown): boolean {
  const [items, wanted] = [structureOf(whole), toValue(part)];
  if (isDictionary(items) && typeof whole !== "string") return items[`${wanted}`] !== undefined;
  if (Array.isArray(items) && somePasses(items, (item) => equals(item, part))) return true;
  if (typeof whole !== "string" || !whole.includes(wanted)) return false;
  const isFlat = Array.isArray(items) && !items.some((it) => isDictionary(it) || Array.isArray(it));
  return !isFlat || `${wanted}`.includes('"');
}

/** Whether a value is one of Liquid's keywords `nil`, `empty` and `blank`. */
function isKeyword(value: unknown): boolean {
  return value instanceof Drop && "equals" in value;
}

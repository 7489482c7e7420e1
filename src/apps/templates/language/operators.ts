/** Comparisons. Stored values are text, so `"1" == 1` holds here, and `"30s" > 5` is an error. */
import { type Context, defaultOperators, Drop, toValue, toValueSync } from "liquidjs";
import type { Names } from "./names.ts";
import { isNumeric, isWord, NoResult, NotANumber, numberOf } from "./numbers.ts";
import { isDictionary, isJsonText, Slice, structureOf } from "./values.ts";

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
  "==": operator(equals),
  "!=": operator((...all) => !equals(...all)),
  "<": operator((...all) => order(...all) < 0),
  "<=": operator((...all) => order(...all) <= 0),
  ">": operator((...all) => order(...all) > 0),
  ">=": operator((...all) => order(...all) >= 0),
  contains: operator(contains),
};

type Operator<C> = (left: unknown, right: unknown, context: C) => boolean;

/** Liquid's types do not know that each context here is a `Names`. */
function operator(compare: Operator<Names>): Operator<Context> {
  return compare as Operator<Context>;
}

/** The operator `==`. Text equals the number or the boolean that it spells, and no other. */
export function equals(left: unknown, right: unknown, context: Names): boolean {
  if (isKeyword(left) || isKeyword(right)) {
    const usual = defaultOperators["=="] as (a: unknown, b: unknown, context?: Context) => never;
    const isEqual: boolean = toValueSync(usual(structureOf(left), structureOf(right)));
    if (isEqual && [left, right].some(isJsonText)) context.doubt("empty");
    return isEqual;
  }
  if (context.isBeside(left, right) || context.isBeside(right, left)) return true;
  const [a, b] = operandsOf(left, right, context);
  if (Array.isArray(a) || Array.isArray(b)) {
    const [first, second] = [structureOf(left), structureOf(right)];
    if (!Array.isArray(first) || !Array.isArray(second)) return false;
    return first.length === second.length && first.every((it, i) => equals(it, second[i], context));
  }
  const areFilled = [a, b].every((it) => typeof it !== "object" && it !== undefined && it !== "");
  if (typeof a === typeof b || !areFilled) return a === b;
  const isTextFirst = typeof a === "string" || typeof b === "boolean";
  const [text, wanted] = isTextFirst ? [a, b] : [b, a];
  const isEqual = spells(`${text}`.trim(), wanted, context);
  // In 0.1.0 no text equalled a number or a boolean, so this comparison asked for a missing key.
  if (isEqual && context.hasInPlaceOf(text, wanted)) context.doubt("placeholder");
  return isEqual;
}

function spells(text: string, wanted: unknown, context: Names): boolean {
  const [isTrue, isFalse] = [TRUE.test(text), FALSE.test(text)];
  // Templates also use `false` and 0 for "not set", and compare those with any text.
  if (wanted === false && text === "0") context.doubt("unset");
  if (wanted === false) return isFalse;
  if (wanted === true && !isTrue && !isFalse) context.doubt("switch");
  if (wanted === true) return isTrue;
  if (isNumeric(text)) return numberOf(text) === wanted;
  // `auto` is simply not 1, but `1s` or `true` might be meant as 1.
  const mayBeMeant =
    wanted === 0 ? isFalse || parseFloat(text) === 0 : (wanted === 1 && isTrue) || UNIT.test(text);
  if (mayBeMeant) context.doubt("number");
  return false;
}

/**
 * Below 0 if the left value comes first. NaN if the two have no order, as a word and a number.
 * Throws `NotANumber` if the order depends on what a unit means.
 */
function order(left: unknown, right: unknown, context: Names): number {
  if (isKeyword(left) || isKeyword(right)) return Number.NaN;
  const both = operandsOf(left, right, context);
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
  if (!both.some((it) => isWord(it) && !isJsonText(it))) return numberOf(a) - numberOf(b);
  context.doubt("number");
  return Number.NaN;
}

/** Whether `a` is a number with a unit, and `b` is 0 or has the same unit. */
function isUnitIrrelevant(a: unknown, b: unknown): boolean {
  const [unit, other] = [a, b].map((it) =>
    typeof it === "string" ? UNIT.exec(it)?.[1] : undefined,
  );
  return unit !== undefined && (unit === other || b === 0 || b === "0");
}

/** The two values that a comparison sees. */
function operandsOf(left: unknown, right: unknown, context: Names): unknown[] {
  return [left, right].map((value) => {
    if (!(value instanceof NoResult)) return toValue(value);
    const isTest = value.isConversion && (left === 0 || right === 0);
    if (!isTest && value.assumed === undefined) throw new NotANumber();
    context.doubt("zero");
    return value.assumed ?? 0;
  });
}

/**
 * The operator `contains`: finds an item in a list, a name in a map, or a substring in text. Text
 * that holds a flat JSON list is searched by item, unless `part` cannot be meant as an item.
 */
export function contains(whole: unknown, part: unknown, context: Names): boolean {
  const [items, wanted] = [structureOf(whole), toValue(part)];
  if (isDictionary(items) && typeof whole !== "string") return items[`${wanted}`] !== undefined;
  if (Array.isArray(items) && items.some((item) => equals(item, part, context))) return true;
  const text = whole instanceof Slice ? whole.text : whole;
  if (typeof text !== "string" || !text.includes(wanted)) return false;
  if (!Array.isArray(items) || items.some((it) => isDictionary(it) || Array.isArray(it)))
    return true;
  if (`${wanted}`.includes('"')) return true;
  context.doubt("contains");
  return isFragment(
    `${wanted}`,
    items.map((item) => `${toValue(item)}`),
  );
}

/**
 * Whether a text has another shape than all items. It then begins or ends with a sign as none of
 * them does (`https://`, `.com`), or it lacks the scheme or the port that they all have.
 */
function isFragment(text: string, items: readonly string[]): boolean {
  const isOddEnd = (at: number): boolean =>
    /[^\p{L}\p{N}]/u.test(text.at(at) ?? "") && items.every((it) => it.at(at) !== text.at(at));
  const lacks = (mark: RegExp): boolean => !mark.test(text) && items.every((it) => mark.test(it));
  return isOddEnd(0) || isOddEnd(-1) || lacks(/:\/\//) || lacks(/:\d+$/);
}

/** Whether a value is one of Liquid's keywords `nil`, `empty` and `blank`. */
function isKeyword(value: unknown): boolean {
  return value instanceof Drop && "equals" in value;
}

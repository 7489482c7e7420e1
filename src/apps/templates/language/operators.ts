/** Comparisons. Stored values are text, so `"1" == 1` holds here, and `"30s" > 5` is an error. */
import { type Context, defaultOperators, Drop, toValue, toValueSync } from "liquidjs";
import { isDictionary, isNumeric, numberOf, structureOf } from "./values.ts";

const TRUE = /^(?:true|yes|on|1)$/i;
const FALSE = /^(?:false|no|off|0)$/i;
const NO_SWITCH = 'the value is neither true nor false; to compare text, write "true" in quotes';
/** A number with a unit, such as `30s` or `1.5 GiB`. Comparing these as text would mislead. */
const QUANTITY = /^-?\d[\d.]* ?[a-z\xb5%]/i;
/**
 * Integers of this length, such as ids, are compared as BigInt, since a number would round them.
 */
const LONG_INTEGER = /^-?\d{16,99}$/;

export const OPERATORS: typeof defaultOperators = {
  ...defaultOperators,
  "==": (a: unknown, b: unknown) => equals(a, b),
  "!=": (a: unknown, b: unknown) => !equals(a, b),
  "<": (a: unknown, b: unknown) => order(a, b) < 0,
  "<=": (a: unknown, b: unknown) => order(a, b) <= 0,
  ">": (a: unknown, b: unknown) => order(a, b) > 0,
  ">=": (a: unknown, b: unknown) => order(a, b) >= 0,
  contains: (whole: unknown, part: unknown) => contains(whole, part),
};

/**
 * The operator `==`. Text equals the number or boolean that it spells. Throws if `true` is compared
 * with text that is no boolean, or a number with text such as `1s`.
 */
export function equals(left: unknown, right: unknown): boolean {
  if (isKeyword(left) || isKeyword(right)) {
    const usual = defaultOperators["=="] as (a: unknown, b: unknown, context?: Context) => never;
    return toValueSync(usual(structureOf(left), structureOf(right)));
  }
  const [a, b]: unknown[] = [toValue(left), toValue(right)];
  if (Array.isArray(a) || Array.isArray(b)) {
    const [first, second] = [structureOf(a), structureOf(b)];
    if (!Array.isArray(first) || !Array.isArray(second)) return false;
    return first.length === second.length && first.every((item, i) => equals(item, second[i]));
  }
  const areFilled = [a, b].every((it) => typeof it !== "object" && it !== undefined && it !== "");
  if (typeof a === typeof b || !areFilled) return a === b;
  const isTextFirst = typeof a === "string" || typeof b === "boolean";
  const [text, wanted] = isTextFirst ? [`${a}`.trim(), b] : [`${b}`.trim(), a];
  const isSwitch = TRUE.test(text) || FALSE.test(text);
  // Templates also use `false` for "not set yet" and compare it with any text, so never throw.
  if (wanted === false) return FALSE.test(text);
  if (wanted === true && !isSwitch) throw new Error(NO_SWITCH);
  if (wanted === true) return TRUE.test(text);
  // `auto` is simply not 1. But `1s` or `true` might be meant as 1, so `numberOf` throws for them.
  const mayBeMeant = (isSwitch && (wanted === 0 || wanted === 1)) || QUANTITY.test(text);
  return (isNumeric(text) || mayBeMeant) && numberOf(text) === wanted;
}

/** Below 0 if the left value comes first; NaN if the two have no order. */
function order(left: unknown, right: unknown): number {
  if (isKeyword(left) || isKeyword(right)) return Number.NaN;
  const [a, b]: unknown[] = [toValue(left), toValue(right)];
  if (typeof a === "string" && typeof b === "string" && !(isNumeric(a) && isNumeric(b))) {
    if (!QUANTITY.test(a) && !QUANTITY.test(b)) return a < b ? -1 : Number(a > b);
  }
  const areLong = [a, b].every((it) => typeof it === "string" && LONG_INTEGER.test(it));
  if (areLong) return Number(BigInt(a as string) - BigInt(b as string));
  // Liquid evaluates both sides of `and`, so a guard cannot help: a missing value must not throw.
  if ((a ?? "") === "" || (b ?? "") === "") return Number(a) - Number(b);
  return numberOf(a) - numberOf(b);
}

/**
 * The operator `contains`: finds an item in a list, a name in a map, or a substring in text. Text
 * that holds a JSON list is searched by item, and by substring only if the list has a map or `part`
 * has a quotation mark.
 */
export function contains(whole: unknown, part: unknown): boolean {
  const [items, text] = [structureOf(whole), toValue(part)];
  if (isDictionary(items) && typeof whole !== "string") return items[`${text}`] !== undefined;
  const isList = Array.isArray(items);
  if (isList && items.some((item) => equals(item, part))) return true;
  if (typeof whole !== "string") return false;
  return (!isList || items.some(isDictionary) || `${text}`.includes('"')) && whole.includes(text);
}

/** Whether a value is one of Liquid's keywords `nil`, `empty` and `blank`. */
function isKeyword(value: unknown): boolean {
  return value instanceof Drop && "equals" in value;
}

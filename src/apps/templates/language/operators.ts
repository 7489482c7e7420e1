/** Comparisons. Stored values are text, so `"1" == 1` holds here, and `"30s" > 5` is an error. */
import { type Context, defaultOperators, Drop, toValue, toValueSync } from "liquidjs";
import { isDictionary, isNumeric, numberOf, structureOf } from "./values.ts";

const TRUE = /^(?:true|yes|on|1)$/i;
const FALSE = /^(?:false|no|off|0)$/i;
const NO_SWITCH = 'the value is neither true nor false; to compare text, write "true" in quotes';
/** A number with a unit, such as `30s` or `1.5 GiB`. The order of such texts means nothing. */
const QUANTITY = /^-?\d[\d.]* ?[a-z\xb5%]/i;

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

/** Text equals the number or the boolean that it spells. Throws if that is in doubt. */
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
  // Templates also use `false` for "none yet", and compare that with any text.
  if (wanted === false) return FALSE.test(text);
  if (wanted === true && !isSwitch) throw new Error(NO_SWITCH);
  if (wanted === true) return TRUE.test(text);
  // `auto` is plainly not 1, but `1s` and `true` may be meant to be.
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
  // Liquid evaluates both sides of `and`, so a test for a missing value cannot prevent an error.
  if ((a ?? "") === "" || (b ?? "") === "") return Number(a) - Number(b);
  return numberOf(a) - numberOf(b);
}

/** A list contains its items, a map its names, and text its parts, unless it lists words in JSON. */
export function contains(whole: unknown, part: unknown): boolean {
  if (isDictionary(whole)) return whole[`${toValue(part)}`] !== undefined;
  const [items, text] = [structureOf(whole), toValue(part)];
  const isList = Array.isArray(items);
  if (isList && items.some((item) => equals(item, part))) return true;
  if (typeof whole !== "string") return false;
  return (!isList || items.some(isDictionary) || `${text}`.includes('"')) && whole.includes(text);
}

/** `nil`, `empty` or `blank`. */
function isKeyword(value: unknown): boolean {
  return value instanceof Drop && "equals" in value;
}

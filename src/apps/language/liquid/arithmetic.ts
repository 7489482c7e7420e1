/** Liquid's filters of arithmetic, which here do not take text that is no number for 0. */
import { filters, toValue } from "liquidjs";
import type { Handler } from "./handler.ts";
import { exact, isNumeric, NoResult, numberOf } from "./numbers.ts";

const ROUNDED = ["plus", "minus", "times", "modulo"];
const OTHERS = ["divided_by", "abs", "ceil", "floor", "round", "at_least", "at_most", "to_integer"];
const ON_INTEGERS: Readonly<Record<string, (a: bigint, b: bigint) => bigint>> = {
  plus: (a, b) => a + b,
  minus: (a, b) => a - b,
  times: (a, b) => a * b,
};

export const ARITHMETIC: Record<string, Handler> = Object.fromEntries(
  [...ROUNDED, ...OTHERS].map((name) => [name, strict(name)]),
);

function strict(name: string): Handler {
  const usual = name === "to_integer" ? Math.trunc : (filters[name] as Handler);
  return function (...all: unknown[]): unknown {
    const [operands, options] = [all.slice(0, 2), all.slice(2)];
    if (operands.some((it) => it instanceof NoResult || !isNumeric(it))) return new NoResult();
    const result = Reflect.apply(usual, this, [...operands.map(numberOf), ...options]) as number;
    return checked(name, operands, result);
  };
}

/** Throws if the result has lost digits. */
function checked(name: string, operands: readonly unknown[], result: number): number {
  if (!ROUNDED.includes(name)) return exact(result, { isRounded: false });
  const [a = "", b = ""] = operands.map((it) => `${toValue(it)}`);
  // Above 2^53, a round number such as a time in nanoseconds still prints with the right digits.
  const areIntegers = [a, b].every((it) => /^-?\d+$/.test(it));
  if (areIntegers && `${ON_INTEGERS[name]?.(BigInt(a), BigInt(b))}` === `${result}`) return result;
  const hasMoreDigits = exact(Number(a)) !== Number(a) && typeof operands[0] === "string";
  return exact(result, { isRounded: !hasMoreDigits });
}

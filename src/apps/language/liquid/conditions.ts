/** Decides conditions. One side of `and` or `or` can guard the other, which in Liquid it cannot. */
import { type Context, evalToken, type Token, toValue, TypeGuards } from "liquidjs";
import { Ambiguous } from "./ambiguity.ts";
import { keyTests } from "./key-tests.ts";
import type { Names } from "./names.ts";
import { isNumeric, numberOf } from "./numbers.ts";

const SWITCHED_OFF = /^(?:false|no|off)$/i;

type Work = Generator<unknown, unknown, unknown>;

interface Operand {
  readonly token: Token;
  readonly evaluate: () => unknown;
}

/**
 * Whether a value alone fulfils a condition: all but nil and `false` do. Throws `Ambiguous` for a
 * value such as "off" or 0, because the template may ask for the setting, or for whether it exists.
 * `token` is the value's expression. If it is among `keyTests`, the template asks for the latter.
 */
export function holds(drop: unknown, token?: Token): boolean {
  const value: unknown = toValue(drop);
  if (meansOff(value) && !(token && keyTests.has(token))) {
    const name = TypeGuards.isPropertyAccessToken(token) ? token.getText() : "x";
    throw new Ambiguous(
      `a condition would take false, no, off or 0 for true; write ${name} == true for a switch, ` +
        `${name} > 0 for a number, or ${name} != nil to test whether it exists`,
    );
  }
  return value !== undefined && value !== null && value !== false;
}

function meansOff(value: unknown): boolean {
  if (isNumeric(value)) return numberOf(value) === 0;
  return typeof value === "string" && SWITCHED_OFF.test(value.trim());
}

/** The value of an expression, or a generator that returns it. */
export function evaluateLazily(
  postfix: readonly Token[],
  context: Context,
  isLenient?: boolean,
): unknown {
  if (postfix.length === 1) return evalToken(postfix[0], context, isLenient);
  const stack: Operand[] = [];
  for (const token of postfix) {
    if (TypeGuards.isOperatorToken(token)) {
      const operands = stack.splice(-operandCountOf(token));
      stack.push({ token, evaluate: () => apply(token.operator, operands, context) });
    } else stack.push({ token, evaluate: () => evalToken(token, context, isLenient) });
  }
  return stack[0]!.evaluate();
}

export function operandCountOf(token: Token): number {
  if (!TypeGuards.isOperatorToken(token)) return 0;
  return token.operator === "not" ? 1 : 2;
}

function* apply(operator: string, operands: readonly Operand[], context: Context): Work {
  if (operator === "and" || operator === "or") return yield* connect(operator, operands);
  if (operator === "not") return !holds(yield operands[0]!.evaluate(), operands[0]!.token);
  const values: unknown[] = [];
  for (const operand of operands) values.push(yield operand.evaluate());
  if (operator === "contains" && endsInRaw(operands[0]!.token))
    return (values[0] as string).includes(toValue(values[1]));
  if (isZeroBesideMissing(operands, values, context as Names)) {
    if (operator === "!=") return true;
    throw new Ambiguous("0 is set, but also means false; test the key with == nil or == false");
  }
  return yield Reflect.apply(context.opts.operators[operator]!, undefined, [...values, context]);
}

/** The result of `raw` is text, even if that text is a list of JSON. */
function endsInRaw(token: Token): boolean {
  return TypeGuards.isFilteredValueToken(token) && token.filters.at(-1)?.name === "raw";
}

/**
 * Whether a stored 0 is compared with the `false` that stands for its missing key. After
 * `assign n = keys.n | default: false`, `n != false` asks whether the key is set, which a 0 is.
 */
function isZeroBesideMissing(
  operands: readonly Operand[],
  values: readonly unknown[],
  { falseIfMissing }: Names,
): boolean {
  const isZero = ({ token }: Operand, i: number): boolean =>
    falseIfMissing.has(token.getText()) && `${toValue(values[i])}`.trim() === "0";
  return values.includes(false) && operands.some(isZero);
}

/** If either side decides the result, it does not matter that the other one is ambiguous. */
function* connect(operator: "and" | "or", operands: readonly Operand[]): Work {
  const deciding = operator === "or";
  let failure: Ambiguous | undefined;
  for (const operand of operands) {
    try {
      if (holds(yield operand.evaluate(), operand.token) === deciding) return deciding;
    } catch (error) {
      if (!(error instanceof Ambiguous)) throw error;
      failure = error;
    }
  }
  if (failure !== undefined) throw failure;
  return !deciding;
}

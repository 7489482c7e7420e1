/** Evaluates operators so that one side of `and` or `or` can guard the other. Liquid's do not. */
import { type Context, evalToken, isTruthy, type Token, TypeGuards } from "liquidjs";
import { NotANumber } from "./numbers.ts";

type Work = Generator<unknown, unknown, unknown>;
type Operand = () => unknown;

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
      stack.push(() => apply(token.operator, operands, context));
    } else stack.push(() => evalToken(token, context, isLenient));
  }
  return stack[0]!();
}

export function operandCountOf(token: Token): number {
  if (!TypeGuards.isOperatorToken(token)) return 0;
  return token.operator === "not" ? 1 : 2;
}

function* apply(operator: string, operands: readonly Operand[], context: Context): Work {
  if (operator === "and" || operator === "or") return yield* connect(operator, operands, context);
  const values: unknown[] = [];
  for (const operand of operands) values.push(yield operand());
  return yield Reflect.apply(context.opts.operators[operator]!, undefined, [...values, context]);
}

/** If either side decides the result, it does not matter that the other one has no number. */
function* connect(operator: "and" | "or", operands: readonly Operand[], context: Context): Work {
  const deciding = operator === "or";
  let failure: NotANumber | undefined;
  for (const operand of operands) {
    try {
      if (isTruthy(yield operand(), context) === deciding) return deciding;
    } catch (error) {
      if (!(error instanceof NotANumber)) throw error;
      failure = error;
    }
  }
  if (failure !== undefined) throw failure;
  return !deciding;
}

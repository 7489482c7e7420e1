/** Decides which results of expressions may be written even though they are not plain words. */
import { type Context, evalToken, type Token, toValue, TypeGuards, type Value } from "liquidjs";
import { isPlain, WRITING_FILTERS } from "./quoting.ts";
import { structureOf } from "./values.ts";

/**
 * - `literal`: made of the template's own text alone.
 * - `checked`: made of such text, of plain words, and of the results of writing filters.
 * - `none`: anything else, which must be a plain word to be written.
 */
export type Trust = "literal" | "checked" | "none";

export type Result = { readonly value: unknown; readonly trust: Trust };

/** These filters put texts together, and leave the quoted values in them whole. */
const JOINING = /^(?:append|prepend|default)$/;

/** The trust in each variable of one rendering. A loop's variable hides an assigned one. */
export class Trusts {
  readonly assigned = new Map<string, Trust>();
  readonly loops: { readonly name: string; readonly trust: Trust }[] = [];

  /** The trust in a literal, in a variable, or in a part of one. */
  in(token: Token | undefined): Trust {
    if (token === undefined || "content" in token) return "literal";
    if (!TypeGuards.isPropertyAccessToken(token) || token.variable !== undefined) return "none";
    const name = (token.props[0] as { content?: unknown }).content as string;
    const trust = this.loops.findLast((it) => it.name === name)?.trust ?? this.assigned.get(name);
    return trust === "literal" || token.props.length === 1 ? (trust ?? "none") : "none";
  }
}

/** Whether this is a variable with one writing filter. That needs no `evaluate`, which is slow. */
export function isOnlyWritten({ initial, filters }: Value): boolean {
  const isWritten = filters.length === 1 && Object.hasOwn(WRITING_FILTERS, filters[0]!.name);
  return isWritten && TypeGuards.isPropertyAccessToken(initial.postfix[0]);
}

/** Evaluates an expression with its filters, and works out how far the result is trusted. */
export function* evaluate(
  expression: Value,
  context: Context & { readonly trusts: Trusts },
): Generator<unknown, Result> {
  const { initial, filters } = expression;
  const { trusts } = context;
  let value: unknown = yield initial.evaluate(context, filters[0]?.name === "default");
  let trust = trusts.in(initial.postfix[0]);
  for (const filter of filters) {
    const { name, args } = filter;
    // `default` keeps a stored `false`, but replaces the template's own.
    const isUnset = value === false && trust === "literal" && args.length === 1;
    const input = name === "default" && isUnset ? undefined : value;
    value = yield filter.render(input, context);
    if (Object.hasOwn(WRITING_FILTERS, name)) {
      trust = "checked";
      continue;
    }
    const tokens = args.map((each) => (Array.isArray(each) ? each[1] : each));
    // The expression of a filter such as `group_by_exp` can read keys.
    const isLiteral = trust === "literal" && !name.endsWith("_exp");
    if (isLiteral && tokens.every((token) => trusts.in(token) === "literal")) continue;
    const isJoining = JOINING.test(name) || (/^[lr]?strip$/.test(name) && tokens.length === 0);
    const isOfWords = (): boolean => isWords(name === "join" ? structureOf(input) : input);
    let isChecked: boolean = isJoining && trust !== "none";
    isChecked ||= (isJoining || name === "join" || name === "replace") && isOfWords();
    for (const token of tokens) {
      isChecked &&= trusts.in(token) !== "none" || isWords(yield evalToken(token, context));
    }
    trust = isChecked ? "checked" : "none";
  }
  return { value, trust };
}

/** Whether all text in a value consists of plain words. False for maps. */
function isWords(drop: unknown): boolean {
  const value: unknown = toValue(drop);
  if (Array.isArray(value)) return value.every(isWords);
  return typeof value === "string" ? isPlain(value) : typeof value !== "object" || value === null;
}

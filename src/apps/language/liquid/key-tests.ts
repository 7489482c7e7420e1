/**
 * Finds the conditions that only test for a key. `{% if keys.log %}access_log {{ keys.log }};` is
 * one: its branch prints the value, so a stored `off` or 0 reaches the file as it is.
 */
import {
  type IfTag,
  type Template as Part,
  type Token,
  TypeGuards,
  UnlessTag,
  type Value,
} from "liquidjs";
import { allParts } from "./parts.ts";

/** The values in conditions for which it only matters whether they exist. */
export const keyTests = new WeakSet<Token>();

/** An expression with its filters: all of a condition or an output, or a part in parentheses. */
interface Filtered {
  readonly initial: Value["initial"];
  readonly filters: readonly Pick<Value["filters"][number], "name" | "args">[];
}

/** The names of the variables that the branches use, for each result of a condition. */
interface Uses {
  readonly ifTrue: ReadonlySet<string>;
  readonly ifFalse: ReadonlySet<string>;
}

/** Adds to `keyTests` each variable of a condition that is used where its existence leads. */
export function findKeyTests(tag: IfTag | UnlessTag): void {
  const later = usedIn(tag.elseTemplates ?? []);
  for (const branch of tag.branches.toReversed()) {
    const uses = { ifTrue: usedIn(branch.templates), ifFalse: later };
    const isNegated = tag instanceof UnlessTag && branch === tag.branches[0];
    markCondition(branch.value, isNegated ? negated(uses) : uses);
    for (const name of uses.ifTrue) later.add(name);
  }
}

/** Returns whether the whole condition is one such variable. */
function markCondition({ initial, filters }: Filtered, whole: Uses): boolean {
  if (filters.some(({ name }) => name !== "default")) return false;
  // Read backwards, postfix has each operator before its operands.
  const pending = [whole];
  for (const token of initial.postfix.toReversed()) {
    const uses = pending.pop() ?? whole;
    if (TypeGuards.isOperatorToken(token)) {
      pending.push(...(token.operator === "not" ? [negated(uses)] : [uses, uses]));
      continue;
    }
    const isKeyTest = TypeGuards.isFilteredValueToken(token)
      ? markCondition(token, uses)
      : uses.ifTrue.has(nameOf(token));
    if (isKeyTest) keyTests.add(token);
  }
  return initial.postfix.every((token) => keyTests.has(token));
}

function negated({ ifTrue, ifFalse }: Uses): Uses {
  return { ifTrue: ifFalse, ifFalse: ifTrue };
}

/** A further condition is no use: a switch may also have levels, as in `keys.debug == "all"`. */
function usedIn(parts: readonly Part[]): Set<string> {
  const others = allParts(parts).filter((part) => !("branches" in part));
  return new Set(others.flatMap((part) => [...(part.arguments?.() ?? [])].flatMap(variablesIn)));
}

function variablesIn(item: Filtered | Token | string | undefined): string[] {
  if (typeof item !== "object") return [];
  if ("initial" in item) {
    const given = item.filters.flatMap(({ args }) => args.flat());
    return [...item.initial.postfix, ...given].flatMap(variablesIn);
  }
  if (TypeGuards.isRangeToken(item)) return [item.lhs, item.rhs].flatMap(variablesIn);
  if (!TypeGuards.isPropertyAccessToken(item)) return [];
  return [nameOf(item), ...item.props.flatMap(variablesIn)];
}

/** `keys.db.port` and `keys["db/port"]` have the same name. Empty for what is no variable. */
function nameOf(token: Token): string {
  if (!TypeGuards.isPropertyAccessToken(token)) return "";
  const names = token.props.map((it) => ("content" in it ? it.content : `[${it.getText()}]`));
  return names.join(".").replaceAll("/", ".");
}

/** Mistakes that Liquid's parser lets pass, but that need no cluster to be found. */
import { type Template as Part, Tokenizer, type TopLevelToken, TypeGuards } from "liquidjs";
import { liquid } from "./language.ts";

export interface Mistake {
  /** The line and the column, both from 1. */
  readonly place: readonly number[];
  readonly cause: string;
}

/** What the options give a template to see. */
export interface Given {
  readonly prefix?: string | undefined;
  readonly services?: readonly string[] | undefined;
}

export function* mistakesOf(text: string, parts: Part[], given: Given): Generator<Mistake> {
  // A reload may meet a file that an editor has just emptied.
  if (text.trim() === "") yield { place: [1, 1], cause: "the template is empty" };
  const tokens = new Tokenizer(text).readTopLevelTokens(liquid.options);
  yield* unknownNames(parts, given);
  yield* openRanges(tokens);
}

/** In a condition or before `default`, a mistyped name would pass for a missing key. */
function* unknownNames(parts: Part[], { prefix, services = [] }: Given): Generator<Mistake> {
  const { globals, locals } = liquid.analyzeSync(parts);
  for (const { segments, location } of Object.values(globals).flat()) {
    const [root, name] = segments;
    const place = [location.row, location.col];
    if (root === "keys") {
      if (prefix === undefined) yield { place, cause: "a template without a prefix has no keys" };
    } else if (root === "services") {
      if (typeof name !== "string" || services.includes(name)) continue;
      yield { place, cause: `${name} is not among the services of this template` };
    } else if (root !== "continue" && !Object.hasOwn(locals, String(root))) {
      yield { place, cause: `undefined variable: ${root}; a template has keys and services` };
    }
  }
}

/** Liquid counts a range up by 1. From a stored 2^53 on, it would count until memory is full. */
function* openRanges(tokens: readonly TopLevelToken[]): Generator<Mistake> {
  for (const token of tokens.filter(TypeGuards.isDelimitedToken)) {
    const code = token.getText().replace(/"[^"]*"|'[^']*'/g, "");
    if (!/\((?! *-?\d{1,9} *\.\.)[^().]*(?:\.[^().]+)*\.\./.test(code)) continue;
    yield { place: token.getPosition(), cause: "a range begins with a number, as in (1..keys.n)" };
  }
}

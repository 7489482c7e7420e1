/** Mistakes that Liquid's parser lets pass, but that need no cluster to be found. */
import {
  AssignTag,
  CaptureTag,
  type Template as Part,
  Tokenizer,
  type TopLevelToken,
  toValueSync,
  TypeGuards,
  Value,
} from "liquidjs";
import { liquid } from "./language.ts";
import { QUOTING_FILTERS } from "./quoting.ts";
import { writtenBy } from "./renderer.ts";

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
  yield* rawAfterQuoting([...allParts(parts)]);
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

/**
 * Text that was quoted in an `assign` or a `capture` looks safe, but nothing knows where it lands.
 * Only `raw` could write it as it is, so a template may not have both.
 */
function* rawAfterQuoting(parts: readonly Part[]): Generator<Mistake> {
  const keeper = parts.find(keepsQuotedText);
  if (keeper === undefined) return;
  const cause =
    `raw could write the text that is quoted in line ${keeper.token.getPosition()[0]} into ` +
    "other quotes: quote each value where it is written, with the last filter";
  for (const part of parts) {
    const [before, last] = [-2, -1].map((at) => filtersOf(part).at(at));
    if (writtenBy(part) === undefined || last !== "raw" || isQuoting(before)) continue;
    yield { place: part.token.getPosition(), cause };
  }
}

function keepsQuotedText(part: Part): boolean {
  if (part instanceof CaptureTag) {
    return [...allParts(part.templates)].flatMap(filtersOf).some(isQuoting);
  }
  const names = filtersOf(part);
  if (writtenBy(part) === undefined) return part instanceof AssignTag && names.some(isQuoting);
  return names.at(-1) === "raw" && !isQuoting(names.at(-2)) && names.some(isQuoting);
}

/** The names of all filters of a part, in their order. */
function filtersOf(part: Part): string[] {
  const values = [...(part.arguments?.() ?? [])].filter((value) => value instanceof Value);
  return values.flatMap(({ filters }) => filters.map(({ name }) => name));
}

/** The parts, and all parts within them. */
function* allParts(parts: readonly Part[]): Generator<Part> {
  for (const part of parts) {
    yield part;
    if (part.children !== undefined) yield* allParts(toValueSync(part.children(false, true)));
  }
}

function isQuoting(filter = ""): boolean {
  return Object.hasOwn(QUOTING_FILTERS, filter);
}

/** Liquid counts a range up by 1. From a stored 2^53 on, it would count until memory is full. */
function* openRanges(tokens: readonly TopLevelToken[]): Generator<Mistake> {
  for (const token of tokens.filter(TypeGuards.isDelimitedToken)) {
    const code = token.getText().replace(/"[^"]*"|'[^']*'/g, "");
    if (!/\((?! *-?\d{1,9} *\.\.)[^().]*(?:\.[^().]+)*\.\./.test(code)) continue;
    yield { place: token.getPosition(), cause: "a range begins with a number, as in (1..keys.n)" };
  }
}

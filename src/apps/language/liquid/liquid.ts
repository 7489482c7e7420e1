/** Liquid (https://liquidjs.com), made strict, and without access to files or random numbers. */
import { Expression, Liquid, Tokenizer, toValue, TypeGuards } from "liquidjs";
import { evaluateLazily } from "./conditions.ts";
import { FILTERS } from "./filters.ts";
import type { Handler } from "./handler.ts";
import type { Names } from "./names.ts";
import { numberOf } from "./numbers.ts";
import { OPERATORS } from "./operators.ts";
import { fitted } from "./places.ts";
import { WRITING_FILTERS } from "./quoting.ts";
import { renderParts } from "./renderer.ts";
import { asInteger, TAGS } from "./tags.ts";
import { dictionary } from "./values.ts";

/** How many characters and list items all filters and ranges of one rendering may create. */
const ITEMS_MAX = 2 ** 24;

/** The first four tags read other files. `cycle` and `tablerow` bypass the check of values. */
const REMOVED_TAGS = ["include", "render", "layout", "block", "cycle", "tablerow"];
/** `sample` is random, so unchanged inputs would give a different file. */
const REMOVED_FILTERS = ["sample", "jsonify", "inspect"];

export const liquid = new Liquid({
  strictVariables: true,
  strictFilters: true,
  // `if` and `default` may ask for a key that is missing.
  lenientIf: true,
  ownPropertyOnly: true,
  groupedExpressions: true,
  operators: OPERATORS,
  globals: dictionary(),
  memoryLimit: ITEMS_MAX,
  // Without a locale, Liquid loads the tables of Intl to find one.
  locale: "en-US",
});
liquid.renderer.renderTemplates = renderParts;
for (const [name, tag] of Object.entries(TAGS)) liquid.registerTag(name, tag);
for (const [name, filter] of Object.entries(FILTERS)) liquid.registerFilter(name, filter);
for (const [name, write] of Object.entries(WRITING_FILTERS)) {
  liquid.registerFilter(name, writing(name, write));
}
for (const name of REMOVED_TAGS) delete liquid.tags[name];
for (const name of REMOVED_FILTERS) liquid.unregisterFilter(name);

// Both ends of a range are passed through `to_integer`, which throws for a bad value. Liquid itself
// takes `(1..keys.n)` for empty if the key is `30s`, and from 2^53 it counts until memory is full.
// Liquid has no option for this, so its parser is patched for the whole process.
const { readGroupOrRange } = Tokenizer.prototype;
Tokenizer.prototype.readGroupOrRange = function (this: Tokenizer) {
  const token = readGroupOrRange.call(this);
  if (!TypeGuards.isRangeToken(token)) return token;
  return Object.assign(token, { lhs: asInteger(token.lhs), rhs: asInteger(token.rhs) });
};

// Liquid evaluates both sides of `and` and `or`, and has no option for that either.
Expression.prototype.evaluate = function (this: Expression, context, isLenient) {
  return evaluateLazily(this.postfix, context, isLenient);
};

/** Wraps a writing filter, so that its result fits its place and counts against the memory limit. */
function writing(name: string, write: (value: unknown, indent?: number) => string): Handler {
  const isJson = name === "json" || name === "yaml";
  return function (value: { toJSON?: unknown } | undefined, indent?: number): string {
    // A JSON number whose digits are preserved is an object with `toJSON`. The filters `json` and
    // `yaml` get that object, and all others get the digits as text.
    const input = isJson && typeof value?.toJSON === "function" ? value : toValue(value);
    const isCount = isJson && /[^ \t]/.test(`${indent ?? ""}`);
    const literal = write(input, isCount ? numberOf(indent) : indent);
    const places = (this.context as Names).places.get(this.token);
    const text = places === undefined ? literal : fitted(literal, places);
    this.context.memoryLimit.use(text.length);
    return text;
  };
}

/** Liquid (https://liquidjs.com), made strict, and without a way to files or to chance. */
import {
  AssignTag,
  CaptureTag,
  type Context,
  type Emitter,
  type FilterImplOptions,
  filters,
  Liquid,
  toValue,
  type Value,
} from "liquidjs";
import { Kept } from "./kept.ts";
import { Output } from "./output.ts";
import { number, raw, WRITING_FILTERS } from "./quoting.ts";
import { renderParts } from "./renderer.ts";
import { isWork } from "./slices.ts";
import { type Dictionary, dictionary, isDictionary } from "./variables.ts";

/** Characters and items of lists that all filters and ranges of one rendering may make. */
const ITEMS_MAX = 2 ** 24;

/** Four tags work with other files. `cycle` and `tablerow` write past the check of values. */
const REMOVED_TAGS = ["include", "render", "layout", "block", "cycle", "tablerow"];
/** With `sample`, an unchanged state would give a new file. */
const REMOVED_FILTERS = ["sample", "jsonify", "inspect"];

type Handler = Extract<FilterImplOptions, (...args: never[]) => unknown>;

/** With `lenientIf`, Liquid's own `assign` turns a missing key into nil. */
class StrictAssignTag extends AssignTag {
  override *render(context: Context): Generator<unknown, void, unknown> {
    const [[name], [value]] = [this.localScope(), this.arguments()];
    (context.bottom() as Dictionary)[name!.content] = yield (value as Value).value(context, false);
  }
}

/** A `capture` may become a script of its own, so it is checked as a file is. */
class CheckedCaptureTag extends CaptureTag {
  override *render(context: Context, outer?: Emitter): Generator<unknown, void, string> {
    const output = new Output({ ...(outer as Output).origin, target: "" });
    yield renderParts(this.templates, context, output);
    const text = yield output.checked();
    Kept.of(context)?.add(text, [...output.values()]);
    (context.bottom() as Dictionary)[this.variable] = text;
  }
}

export const liquid = new Liquid({
  strictVariables: true,
  strictFilters: true,
  // `if` and `default` may ask for a key that is missing.
  lenientIf: true,
  ownPropertyOnly: true,
  globals: dictionary(),
  memoryLimit: ITEMS_MAX,
  // Without a locale, Liquid loads the tables of Intl to find one.
  locale: "en-US",
});
liquid.renderer.renderTemplates = renderParts;
for (const name of REMOVED_TAGS) delete liquid.tags[name];
for (const name of REMOVED_FILTERS) liquid.unregisterFilter(name);
liquid.registerTag("assign", StrictAssignTag);
liquid.registerTag("capture", CheckedCaptureTag);
for (const [name, filter] of Object.entries({ ...liquid.filters, under, size, split })) {
  liquid.registerFilter(name, followed(name, filter as FilterImplOptions));
}
for (const [name, write] of Object.entries({ ...WRITING_FILTERS, number })) {
  liquid.registerFilter(name, writing(name, write));
}

/** Counts the text that a filter makes against the limit of memory, and notes quoted text. */
function writing(filter: string, write: (value: unknown, option?: number) => string): Handler {
  return function (value: unknown, option?: number): string {
    const text = write(toValue(value), option);
    this.context.memoryLimit.use(text.length);
    if (filter !== "raw")
      Kept.of(this.context)?.add(text, [{ start: 0, end: text.length, filter }]);
    return text;
  };
}

/** Follows quoted values through any other filter. */
function followed(name: string, filter: FilterImplOptions): Handler {
  const handler = typeof filter === "function" ? filter : filter.handler;
  return function (...inputs): unknown {
    const [kept, result] = [Kept.of(this.context), handler.apply(this, inputs)];
    if (kept === undefined) return result;
    return (function* (): Generator<unknown, unknown, unknown> {
      const value: unknown = isWork(result) ? yield result : result;
      kept.follow(name, inputs, value);
      return value;
    })();
  };
}

/** The entries of a map whose names begin with a prefix, without that prefix. */
function under(map: unknown, prefix: unknown): Dictionary {
  if (!isDictionary(map) || typeof prefix !== "string") {
    throw new Error('under takes a map and a prefix, as in: keys | under: "db/"');
  }
  const names = Object.keys(map).filter((name) => name.startsWith(prefix));
  return dictionary(names.map((name) => [name.slice(prefix.length), map[name]]));
}

/** Liquid's own filter would read a key with the name `size`. */
function size(value: unknown): number {
  if (isDictionary(value)) return Object.keys(value).length;
  return Array.isArray(value) ? value.length : raw(value).length;
}

/** For the separator " ", Liquid's own filter takes quadratic time on a long run of spaces. */
function split(this: ThisParameterType<Handler>, value: unknown, separator: unknown): unknown {
  const text = separator === " " ? raw(value).replace(/[ \t-\r]+/g, " ") : value;
  return (filters["split"] as Handler).call(this, text, separator);
}

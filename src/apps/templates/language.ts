/** Liquid (https://liquidjs.com), made strict, and without a way to files or to chance. */
import { type FilterImplOptions, filters, Liquid, toValue } from "liquidjs";
import { raw, WRITING_FILTERS } from "./quoting.ts";
import { renderParts } from "./renderer.ts";
import { TAGS } from "./tags.ts";
import { type Dictionary, dictionary, isDictionary } from "./variables.ts";

/** Characters and items of lists that all filters and ranges of one rendering may make. */
const ITEMS_MAX = 2 ** 24;

/** Four tags work with other files. `cycle` and `tablerow` write past the check of values. */
const REMOVED_TAGS = ["include", "render", "layout", "block", "cycle", "tablerow"];
/** With `sample`, an unchanged state would give a new file. */
const REMOVED_FILTERS = ["sample", "jsonify", "inspect"];

type Handler = Extract<FilterImplOptions, (...args: never[]) => unknown>;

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
for (const [name, tag] of Object.entries(TAGS)) liquid.registerTag(name, tag);
for (const [name, filter] of Object.entries({ under, size, split })) {
  liquid.registerFilter(name, filter);
}
for (const [name, write] of Object.entries(WRITING_FILTERS)) {
  liquid.registerFilter(name, writing(write));
}

/** Counts the text that a filter makes against the limit of memory. */
function writing(write: (value: unknown, option?: number) => string): Handler {
  return function (value: unknown, option?: number): string {
    const text = write(toValue(value), option);
    this.context.memoryLimit.use(text.length);
    return text;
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

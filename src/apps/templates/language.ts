/** Liquid (https://liquidjs.com), made strict, and without a way to files or to chance. */
import {
  AssignTag,
  CaptureTag,
  type Context,
  EchoTag,
  Filter,
  type FilterImplOptions,
  filters,
  Liquid,
  Output as OutputPart,
  type Template as Part,
  toValue,
  toValueSync,
  type Value,
} from "liquidjs";
import { Output, Written } from "./output.ts";
import { escape, json, nginx, number, plain, raw, shell } from "./quoting.ts";
import { type Dictionary, dictionary, isDictionary } from "./variables.ts";

/** Characters and items of lists that all filters and ranges of one rendering may make. */
const ITEMS_MAX = 2 ** 24;

/** Four tags work with other files. `cycle` and `tablerow` write past the check of values. */
const REMOVED_TAGS = ["include", "render", "layout", "block", "cycle", "tablerow"];
/** With `sample`, an unchanged state would give a new file. */
const REMOVED_FILTERS = ["sample", "jsonify", "inspect"];

/** The filters that put their own quotes around a value. */
export const QUOTING_FILTERS = { json, yaml: json, shell, nginx };
/** After any other filter, a value must be `plain`. */
const WRITING_FILTERS = { ...QUOTING_FILTERS, escape, raw };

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
  override *render(context: Context): Generator<unknown, void, string> {
    const output = new Output();
    yield liquid.renderer.renderTemplates(this.templates, context, output);
    (context.bottom() as Dictionary)[this.variable] = yield* output.checked() as Generator<
      unknown,
      string
    >;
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
for (const name of REMOVED_TAGS) delete liquid.tags[name];
for (const name of REMOVED_FILTERS) liquid.unregisterFilter(name);
liquid.registerTag("assign", StrictAssignTag);
liquid.registerTag("capture", CheckedCaptureTag);
for (const [name, write] of Object.entries(WRITING_FILTERS)) {
  liquid.registerFilter(name, counted(write));
}
liquid.registerFilter("number", counted(number));
liquid.registerFilter("under", under);
liquid.registerFilter("size", size);
liquid.registerFilter("split", split);

/** Parses a template for an `Output`. Throws `LiquidError`. */
export function parse(text: string): Part[] {
  const parts = liquid.parse(text);
  for (const part of allParts(parts)) {
    const chain = writtenBy(part)?.filters;
    chain?.push(lastStep(part, chain.at(-1)?.name ?? ""));
  }
  return parts;
}

/** The parts, and all parts within them. */
export function* allParts(parts: readonly Part[]): Generator<Part> {
  for (const part of parts) {
    yield part;
    if (part.children !== undefined) yield* allParts(toValueSync(part.children(false, true)));
  }
}

/** The expression that a part writes, if it is `{{ … }}` or `echo`. */
export function writtenBy(part: Part): Value | undefined {
  if (part instanceof OutputPart) return part.value;
  return part instanceof EchoTag ? ([...part.arguments()][0] as Value | undefined) : undefined;
}

/** A filter without a name, which tells `Output` how a text was made, and by which part. */
function lastStep(part: Part, filter: string): Filter {
  const textOf = Object.hasOwn(WRITING_FILTERS, filter) ? String : counted(plain);
  const token = { name: "", args: [] } as unknown as ConstructorParameters<typeof Filter>[0];
  const handler: Handler = function (value: unknown): Written {
    return new Written(textOf.call(this, value) as string, filter, part);
  };
  return new Filter(token, handler, liquid);
}

/** Counts the text that a filter makes against the limit of memory. */
function counted(write: (value: unknown, option?: number) => string): Handler {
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

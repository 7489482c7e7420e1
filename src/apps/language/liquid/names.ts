/** Resolves a dotted name such as `keys.db.host` to its value. */
import { Context, type StaticAnalysis, toValue } from "liquidjs";
import { fieldProblem } from "./fields.ts";
import type { Places } from "./places.ts";
import { isPlain } from "./quoting.ts";
import { Trusts } from "./trust.ts";
import {
  allFolders,
  type Dictionary,
  FolderOrEmpty,
  foldersOf,
  isDictionary,
  relativeTo,
  structureOf,
} from "./values.ts";

type Segments = readonly unknown[];
type Path = Parameters<Context["_getFromScope"]>[1];

/** Liquid's context, in which a dot also leads into a folder of keys, and into stored JSON. */
export class Names extends Context {
  readonly trusts = new Trusts();
  /** The dotted names that the template reads as maps, as `mapsIn` finds them. */
  maps: readonly Segments[] = [];
  /** The result of `indexedIn` for the template. */
  indexed: ReadonlySet<unknown> = new Set();
  /** True while a tag evaluates its conditions. There, a folder is missing unless it is in `maps`. */
  isInCondition = false;
  /** The variables whose last assignment ends in `| default: false`. */
  readonly falseIfMissing = new Set<string>();
  places: Places = new Map();

  override _getFromScope(scope: unknown, path: Path, isStrict = this.strictVariables): unknown {
    const names = typeof path === "string" ? path.split(".") : path;
    let value = scope;
    let parent: unknown;
    for (let at = 0; at < names.length && value !== undefined && value !== null;) {
      const outer = structureOf(value);
      let count = 1;
      // Liquid would answer a map's missing `size` with the number of its entries.
      const isKey = names[at] === "size" && isDictionary(outer);
      if (isKey) value = outer["size"] ?? (value instanceof FolderOrEmpty ? 0 : undefined);
      else value = this.readProperty(outer as Dictionary, names[at]!);
      const isFinal = typeof value === "object" || (value !== undefined && at + 1 === names.length);
      if (!isFinal && isDictionary(outer)) {
        [value, count] = entryOf(outer, names.slice(at));
        const isAsked = this.isInCondition && at + count === names.length;
        if (isAsked && allFolders.has(value as object) && !this.#readsAsMap(names)) return null;
      }
      const problem = value === undefined && fieldProblem(outer, `${toValue(names[at])}`, parent);
      if (problem && !this.#mayBeComputed(names, at)) {
        throw new Error(`undefined variable: ${shown(names, at + 1)}; ${problem}`);
      }
      parent = outer;
      // Looking up a name in text that is no plain word, such as invalid JSON or YAML, is an error.
      // Otherwise such text would look like a map that lacks the name.
      if (value === undefined && typeof outer === "string" && !isPlain(outer)) {
        throw new Error(
          `${shown(names, at) || "an item"} is text, and not a list or a map of JSON`,
        );
      }
      at += count;
      // `{% if keys.a.size > 0 %}` asks for the length of a text that has no field or key `size`.
      const isSize = value === undefined && at === names.length && names.at(-1) === "size";
      if (isSize && this.isInCondition) {
        const whole = this._getFromScope(scope, names.slice(0, -1) as Path, false);
        if (typeof whole === "string") return whole.length;
      }
      if ((value === undefined || value === null) && isStrict) throw new Missing(names, at, outer);
    }
    if (!this.isInCondition || !(value instanceof FolderOrEmpty)) return value;
    return this.#readsAsMap(names) ? value.folder : value.valueOf();
  }

  /** A name that comes from a variable in brackets depends on what is stored, so it is no typo. */
  #mayBeComputed(names: Segments, at: number): boolean {
    return this.indexed.has(names[at - 1]) || (at > 1 && this.indexed.has("]"));
  }

  /** Whether one of `maps` begins with these names. A variable in brackets matches any name. */
  #readsAsMap(names: Segments): boolean {
    return this.maps.some((map) =>
      names.every((it, i) => map[i] === it || typeof map[i] === "object"),
    );
  }

  /** Filters such as `where` evaluate each item in a child context, which allows missing fields. */
  override spawn(scope: object = {}): Context {
    const item = structureOf(scope) as object;
    return new Names(item, this.opts, { strictVariables: false }, this);
  }
}

/** Matches at a variable that is the list of a loop, or stands before an operation on maps. */
const AS_MAP =
  /(?<=\sin[\s(]+)|[^\s|%}]+\s*(?:contains\s|\|\s*(?:size|names|values|under|ls|lsdir|explode)\b)/y;
/** Matches at a variable that is assigned, and not parsed as text. Captures the other name. */
const ALIAS = /(?<=\bassign\s+([\w-]+)\s*=\s*)(?![^%]*\|\s*(?:split|parse_))/y;

/**
 * The names that a template reads as maps. For any other, `{% if keys.tls %}` tests the key `tls`
 * and not the folder `tls/`: the key may switch the settings in that folder on or off.
 */
export function mapsIn(lines: readonly string[], { variables }: StaticAnalysis): Segments[] {
  const uses = Object.values(variables).flat();
  const found = uses.map(({ segments, location: { row, col } }) => {
    AS_MAP.lastIndex = ALIAS.lastIndex = col - 1;
    const map = AS_MAP.test(lines[row - 1]!) ? segments : segments.slice(0, -1);
    return { segments, map, alias: ALIAS.exec(lines[row - 1]!)?.[1] };
  });
  const roots = new Set<unknown>(found.flatMap(({ map }) => map.slice(0, 1)));
  return found.map(({ segments, map, alias }) => (roots.has(alias) ? segments : map));
}

/** Liquid's conditions and `default` recognize this error by its `name`, and use nil instead. */
class Missing extends Error {
  override readonly name = "InternalUndefinedVariableError";

  constructor(names: readonly unknown[], count: number, outer: unknown) {
    const isSize = names[count - 1] === "size" && isDictionary(outer);
    const hint = isSize ? "; a map has | size" : "";
    super(`undefined variable: ${shown(names, count)}${hint}`);
  }
}

/**
 * Looks up the longest leading part of `path` in `map`. Returns the value and the number of names
 * used. `a.b` finds the key `a/b`, the key `a.b`, or a folder of either name.
 */
function entryOf(map: Dictionary, path: readonly unknown[]): [value: unknown, count: number] {
  const names = path.map((name) => `${toValue(name)}`);
  names[0] = relativeTo(map, names[0]!);
  for (let count = names.length; count > 0; count--) {
    const [slashed, dotted] = [names.slice(0, count).join("/"), names.slice(0, count).join(".")];
    const value = map[slashed] ?? map[dotted];
    const isUsable = count === names.length || structureOf(value) !== value;
    if (value !== undefined && isUsable) return [value, count];
    let folder: unknown = map;
    for (const name of dotted.split("/")) folder &&= foldersOf(folder as Dictionary)[name];
    if ((folder ?? value) !== undefined) return [folder ?? value, count];
  }
  return [undefined, 1];
}

function shown(names: readonly unknown[], count: number): string {
  return names.slice(0, count).map(toValue).join(".");
}

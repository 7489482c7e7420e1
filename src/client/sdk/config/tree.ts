import { withoutLineEnd } from "../../../common/base/index.ts";
import { invalid, parseReadings } from "../json.ts";
import { Ambiguous, PreferredText } from "../readings.ts";

/**
 * Matches the texts that could be JSON. Other texts are not parsed at all, because the exception of
 * a failed parse is slow.
 */
const MAY_BE_JSON = /^(?:["[{]|(?:true|false|null|-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?)$)/;

/**
 * One key of a configuration. It is parsed at most once, and not at all if a later change replaces
 * it before a check.
 */
export interface Leaf {
  readonly path: readonly string[];
  /** The key's value as text, for one line without its end; undefined if it is not valid UTF-8. */
  readonly text: string | undefined;
  value(): unknown;
}

/** Keys by their names without the prefix. */
export type Leaves = ReadonlyMap<string, Leaf>;

export function leafOf(name: string, stored: string | undefined, values?: "json" | "text"): Leaf {
  const text = stored && withoutLineEnd(stored);
  let parsed: unknown;
  const value = (): unknown =>
    text === undefined || values === "text" ? text : (parsed ??= jsonOrText(text));
  return { path: name.split("/").filter(Boolean), text, value };
}

/** A key, or a property of the object that a key holds. */
type Part = Pick<Leaf, "path" | "value">;

/**
 * Nests values by the slashes in their names: `db/port` becomes `{ db: { port } }`. The empty name
 * is the whole value. Throws `ValidationError` for a value that is not in UTF-8.
 *
 * Several keys may give one place a value, and `overlaps` has the paths of such places. Then
 * `db/port` wins over the property `port` of `db`, over a `db` that is no object, and over `db//port`.
 */
export function treeOf(subject: string, all: Leaves): { tree: unknown; overlaps: string[] } {
  const overlaps: string[] = [];
  const nest = (parts: readonly Part[], depth: number): unknown => {
    const whole = parts.find(({ path }) => path.length === depth);
    if (whole !== undefined) {
      if (parts.length === 1) return whole.value();
      overlaps.push(whole.path.join("/"));
      const below = parts.filter(({ path }) => path.length > depth);
      if (below.length === 0) return whole.value();
      parts = below.concat(propertiesOf(whole));
    }
    const branches = Map.groupBy(parts, ({ path }) => path[depth]!);
    // `fromEntries` makes even `__proto__` an ordinary property.
    return Object.fromEntries(
      Array.from(branches, ([name, each]) => [name, nest(each, depth + 1)]),
    );
  };
  const leaves = [...all.values()];
  const binary = leaves.find(({ text }) => text === undefined);
  if (binary) throw invalid(subject, [{ path: binary.path, message: "the text is not in UTF-8" }]);
  const tree = nest(leaves, 0);
  if (overlaps.length === 0) return { tree, overlaps };
  // The first part wins, which must not depend on the order in which the keys have arrived.
  const names = [...all.keys()].sort().sort((a, b) => a.length - b.length);
  overlaps.length = 0;
  return {
    tree: nest(
      names.map((name) => all.get(name)!),
      0,
    ),
    overlaps,
  };
}

/** The properties of a part's value; none if that is no object. */
function propertiesOf({ path, value }: Part): Part[] {
  const read = value();
  const object = read instanceof Ambiguous ? read.first : read;
  if (typeof object !== "object" || object === null || Array.isArray(object)) return [];
  return Object.entries(object).map(([name, child]) => ({
    path: path.concat(name),
    value: () => child,
  }));
}

/**
 * A text that is JSON becomes an `Ambiguous` value: the parsed JSON is its first reading, and the
 * text as it was typed is its second. A JSON string in quotes, and any other text, have only one.
 */
function jsonOrText(text: string): unknown {
  const bare = text.trim();
  if (!MAY_BE_JSON.test(bare)) return text;
  try {
    const value = parseReadings(text);
    // A long number that is a key's whole value is most likely an id.
    if (value instanceof Ambiguous) return new PreferredText(text, Number(bare));
    if (typeof value !== "string") return new Ambiguous(value, text);
    return bare.startsWith('"') ? value : text;
  } catch {
    return text;
  }
}

/** Freezes plain objects and arrays. Instances of classes, which a schema may make, stay usable. */
export function deepFreeze<T>(value: T): T {
  if (typeof value !== "object" || value === null || Object.isFrozen(value)) return value;
  if (!Array.isArray(value) && Object.getPrototypeOf(value) !== Object.prototype) return value;
  Object.values(Object.freeze(value)).forEach(deepFreeze);
  return value;
}

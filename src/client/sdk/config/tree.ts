import { invalid, parseReadings } from "../json.ts";
import { Ambiguous } from "../readings.ts";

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
  /** The key's value as text; undefined if it is not valid UTF-8. */
  readonly text: string | undefined;
  value(): unknown;
}

/** Keys by their names without the prefix. */
export type Leaves = ReadonlyMap<string, Leaf>;

export function leafOf(name: string, text: string | undefined, values?: "json" | "text"): Leaf {
  let parsed: unknown;
  const value = (): unknown =>
    text === undefined || values === "text" ? text : (parsed ??= jsonOrText(text));
  return { path: name.split("/").filter(Boolean), text, value };
}

/**
 * Nests values by the slashes in their names: `db/port` becomes `{ db: { port } }`. The empty name
 * is the whole value. Throws `ValidationError` if one place would get two values, or for a value
 * that is not in UTF-8.
 */
export function treeOf(subject: string, all: Leaves): unknown {
  const nest = (leaves: readonly Leaf[], depth: number): unknown => {
    const whole = leaves.find(({ path }) => path.length === depth);
    if (whole !== undefined) {
      if (leaves.length === 1 && whole.text !== undefined) return whole.value();
      const message =
        leaves.length === 1
          ? "the text is not in UTF-8"
          : "a key has both a value and keys below it";
      throw invalid(subject, [{ path: whole.path, message }]);
    }
    const branches = Map.groupBy(leaves, ({ path }) => path[depth]!);
    // `fromEntries` makes even `__proto__` an ordinary property.
    return Object.fromEntries(
      Array.from(branches, ([name, each]) => [name, nest(each, depth + 1)]),
    );
  };
  return nest([...all.values()], 0);
}

/**
 * A text that is JSON becomes an `Ambiguous` value: the parsed JSON is its first reading, and the
 * text as it was typed is its second. A JSON string in quotes, and any other text, have only one.
 */
function jsonOrText(text: string): unknown {
  const bare = text.trim();
  if (!MAY_BE_JSON.test(bare)) return text;
  // An id with more digits than a number holds stays text.
  if (/^-?\d+$/.test(bare) && !Number.isSafeInteger(Number(bare))) return text;
  try {
    const value = parseReadings(text);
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

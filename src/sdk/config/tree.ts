import { invalid, parseJson } from "../json.ts";

/** The texts of keys, by their names behind the prefix. */
export type Texts = Readonly<Record<string, string>>;

type Leaf = readonly [path: readonly string[], value: unknown];

/**
 * Nests values by the slashes in their names: `db/port` becomes `{ db: { port } }`. The empty name
 * is the whole value. Throws `ValidationError` if one place would get two values.
 */
export function treeOf(subject: string, texts: Texts, parse: (text: string) => unknown): unknown {
  const nest = (leaves: readonly Leaf[], depth: number): unknown => {
    const whole = leaves.find(([path]) => path.length === depth);
    if (whole !== undefined) {
      if (leaves.length === 1) return whole[1];
      throw invalid(subject, [
        { path: whole[0], message: "a key has both a value and keys below it" },
      ]);
    }
    const branches = Map.groupBy(leaves, ([path]) => path[depth]!);
    // `fromEntries` makes even `__proto__` an ordinary property.
    return Object.fromEntries(
      Array.from(branches, ([name, each]) => [name, nest(each, depth + 1)]),
    );
  };
  return nest(
    Object.entries(texts).map(([name, text]) => [name.split("/").filter(Boolean), parse(text)]),
    0,
  );
}

/** An id with more digits than a number holds stays text. */
export function jsonOrText(text: string): unknown {
  if (/^\s*-?\d+\s*$/.test(text) && !Number.isSafeInteger(Number(text))) return text;
  try {
    return parseJson(text);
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

/**
 * Copies and compares objects field by field. So a field that is added to the production code
 * becomes part of the state without a change here.
 */

/** Names of fields, at any depth. `open-fields.ts` turns `#name` into `_name`. */
type Fields = ReadonlySet<string>;

const NO_FIELDS: Fields = new Set();

const byText = new Map<string, object>();
const numbers = new Map<object, number>();

/** Returns the one object that stands for all that equal `value`. Neither may change afterwards. */
export function intern<T extends object>(value: T, ignored: Fields = NO_FIELDS): T {
  if (numbers.has(value)) return value;
  const text = textOf(value, ignored);
  const known = byText.get(text);
  if (known !== undefined) return known as T;
  byText.set(text, value);
  numbers.set(value, numbers.size);
  return value;
}

/** A number that only equal objects share. */
export function numberOf(value: object): number {
  return numbers.get(value) ?? numbers.get(intern(value))!;
}

/** The whole content, not a hash of it, so that no collision can hide a state. */
function textOf(value: unknown, ignored: Fields): string {
  if (typeof value === "function") throw new TypeError("a function may hide state");
  if (typeof value === "string") return JSON.stringify(value);
  if (typeof value === "bigint") return `${value}n`;
  if (typeof value !== "object" || value === null) return String(value);
  const number = numbers.get(value);
  if (number !== undefined) return `#${number}`;
  let text = "";
  if (Symbol.iterator in value) {
    for (const one of value as Iterable<unknown>) text += `${textOf(one, ignored)},`;
    return `[${text}]`;
  }
  for (const name in value) {
    if (!ignored.has(name)) text += `${name}:${textOf(value[name as keyof object], ignored)},`;
  }
  return `{${text}}`;
}

/**
 * A deep copy that may be changed. It shares the interned objects within, the `shared` fields, and
 * bytes, which nobody changes.
 */
export function copy<T extends object>(original: T, shared: Fields): T {
  const copies = new Map<object, object>();

  function copyValue(value: unknown): unknown {
    if (typeof value !== "object" || value === null) return value;
    if (Array.isArray(value)) return value.map(copyValue);
    if (value instanceof Uint8Array || numbers.has(value)) return value;
    if (value instanceof Float64Array) return value.slice();
    if (value instanceof Map) return new Map([...value].map(([key, one]) => [key, copyValue(one)]));
    return cached(copies, value, () => copyFields(value));
  }

  function copyFields<Value extends object>(value: Value): Value {
    const made = Object.create(Object.getPrototypeOf(value));
    for (const name in value) made[name] = shared.has(name) ? value[name] : copyValue(value[name]);
    return made;
  }

  return copyFields(original);
}

/** Computes the value for a key once. */
export function cached<Key, Value>(cache: Map<Key, Value>, key: Key, compute: () => Value): Value {
  let value = cache.get(key);
  if (value === undefined) {
    value = compute();
    cache.set(key, value);
  }
  return value;
}

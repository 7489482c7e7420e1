import { bytesToKey, EMPTY_BYTES, keyToBytes } from "../../../common/base/index.ts";
import type { KeyRange } from "../../../wire/proto/index.ts";
import { prefixRange } from "../../../client/core/index.ts";
import { Problem, shown } from "../calls/problem.ts";
import { PIECE_CHARS } from "./json.ts";

/** The bytes of a part of a URL (RFC 3986 §2.1). Keys need not be UTF-8. Throws `Problem`. */
export function unescapeBytes(text: string): Uint8Array {
  if (!text.includes("%")) return keyToBytes(text);
  if (/%(?![0-9a-f]{2})/i.test(text)) throw new Problem(400, "a % in the URL must be written %25");
  const byte = (_: string, hex: string): string => String.fromCharCode(Number.parseInt(hex, 16));
  return keyToBytes(text.replaceAll(/%(..)/g, byte));
}

function escapeBytes(bytes: Uint8Array): string {
  const escaped = (byte: string): string => `%${byte.charCodeAt(0).toString(16).padStart(2, "0")}`;
  return bytesToKey(bytes).replaceAll(/[^\w./~-]/g, escaped);
}

/** A whole number within limits. `name` is for the message. Throws `Problem`. */
export function wholeNumber(text: string, name: string, { min = 1, max = 2 ** 53 - 1 }): number {
  const value = /^\d{1,16}$/.test(text) ? Number(text) : Number.NaN;
  if (value >= min && value <= max) return value;
  const range = max < 2 ** 53 - 1 ? `from ${min} to ${max}` : `of at least ${min}`;
  throw new Problem(400, `${name} must be a whole number ${range}, not ${shown(keyToBytes(text))}`);
}

/** The parameters of a request. All methods throw `Problem`. */
export class Query {
  /** The values by name. Each character of a value stands for one byte, so it need not be UTF-8. */
  readonly #values = new Map<string, string>();

  /** Refuses names that are not in `known`: a mistyped `ttl` must not store a key for ever. */
  constructor(rawQuery: string, known: readonly string[]) {
    for (const pair of rawQuery.split("&")) {
      if (pair === "") continue;
      const [rawName, ...rest] = pair.replaceAll("+", " ").split("=");
      const name = bytesToKey(unescapeBytes(rawName!));
      if (!known.includes(name)) {
        const takes = known.length === 0 ? "none" : known.join(", ");
        const unknown = shown(keyToBytes(name));
        throw new Problem(400, `unknown parameter ${unknown}; this request takes ${takes}`);
      }
      if (this.#values.has(name)) throw new Problem(400, `the parameter ${name} is given twice`);
      this.#values.set(name, bytesToKey(unescapeBytes(rest.join("="))));
    }
  }

  /** The names that are given. */
  get names(): string[] {
    return [...this.#values.keys()];
  }

  is(name: string, value: string): boolean {
    return this.#values.get(name) === value;
  }

  bytes(name: string): Uint8Array | undefined {
    const value = this.#values.get(name);
    return value === undefined ? undefined : keyToBytes(value);
  }

  number(name: string, limits: { min?: number; max?: number } = {}): number | undefined {
    const value = this.#values.get(name);
    return value === undefined ? undefined : wholeNumber(value, name, limits);
  }

  /** One of `choices`; the first if the parameter is missing. */
  choice<const T extends string>(name: string, choices: readonly T[]): T {
    const value = this.#values.get(name) ?? choices[0]!;
    if (choices.includes(value as T)) return value as T;
    throw new Problem(
      400,
      `${name} must be ${choices.join(" or ")}, not ${shown(keyToBytes(value))}`,
    );
  }
}

/** The keys that `key` or `prefix` names; all keys if neither is given. Throws `Problem`. */
export function rangeOf(query: Query): KeyRange {
  const [key, prefix] = [query.bytes("key"), query.bytes("prefix")];
  if (key === undefined) return prefixRange(prefix ?? EMPTY_BYTES);
  if (prefix !== undefined || key.length === 0) {
    throw new Problem(400, "name either a key that is not empty, or a prefix");
  }
  return { key };
}

/**
 * The JSON member `next` of a page, with the comma before it: a URL with the same query, except for
 * the `changed` parameters. An escaped URL has no character that JSON would escape.
 */
export function* nextJson(
  path: string,
  query: Query,
  changed: Readonly<Record<string, Uint8Array | string | number | undefined>>,
): Generator<string> {
  const same = query.names.filter((name) => !(name in changed));
  const parameters = [
    ...same.map((name) => [name, query.bytes(name)] as const),
    ...Object.entries(changed),
  ];
  let separator = `,"next":"${path}?`;
  for (const [name, value] of parameters) {
    if (value === undefined) continue;
    yield `${separator}${name}=`;
    const bytes = typeof value === "object" ? value : keyToBytes(String(value));
    for (let at = 0; at < bytes.length; at += PIECE_CHARS) {
      yield escapeBytes(bytes.subarray(at, at + PIECE_CHARS));
    }
    separator = "&";
  }
  yield '"';
}

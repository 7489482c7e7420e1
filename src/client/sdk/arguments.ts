/** Turns arguments into fields of requests. Programs in JavaScript get a TypeError for wrong ones. */
import { compareBytes, textToBytes, jsonNumber } from "../../common/base/index.ts";
import type { api, Init, KeyRange } from "../../wire/proto/index.ts";
import { FROM_KEY, prefixRange } from "../core/index.ts";
import type { Bytes, KeepLease, Keys, PutOptions } from "./api/keys.ts";

const TTL_SECONDS = 10;
const NO_KEYS = { key: Uint8Array.of(1), rangeEnd: Uint8Array.of(1) };

/** Copies bytes, because a request may be sent after the caller has changed them. */
export function bytesOf(value: Bytes, name: string): Uint8Array {
  if (typeof value === "string") return textToBytes(value);
  if (ArrayBuffer.isView(value) && value.BYTES_PER_ELEMENT === 1) return Buffer.from(value);
  throw wrong(name, "a string or a Uint8Array", value);
}

export function rangeOf(keys: Keys): KeyRange {
  if (!isRecord(keys)) return { key: bytesOf(keys as Bytes, "the key") };
  const fields = keys as Record<"prefix" | "from" | "to", Bytes>;
  const isPrefix: boolean = "prefix" in keys;
  const others = Object.keys(fields).filter((name) => !["prefix", "from", "to"].includes(name));
  if (others.length > 0 || (isPrefix && (fields.from !== undefined || fields.to !== undefined))) {
    const given = Object.keys(fields).join(", ");
    throw new TypeError(`keys are { prefix }, { from } or { from, to }, not { ${given} }`);
  }
  if (isPrefix) return prefixRange(bytesOf(fields.prefix, "prefix"));
  const key = orFirst(bytesOf(fields.from, "prefix or from"));
  if (!("to" in keys)) return { key, rangeEnd: FROM_KEY };
  const rangeEnd = bytesOf(fields.to, "to");
  // An end of "" or "\0" means an empty range here, but members would read the first as "one key"
  // and the second as "no end".
  return compareBytes(rangeEnd, FROM_KEY) <= 0 ? NO_KEYS : { key, rangeEnd };
}

const orFirst = (key: Uint8Array): Uint8Array => (key.length > 0 ? key : FROM_KEY);

/** An option has one meaning in all functions, so its name decides how its value is checked. */
const CHECKS: Readonly<Record<string, (value: never, name: string) => unknown>> = {
  signal: orNull(checkSignal),
  timeoutMs: orNull(duration),
  revision: wholeNumber,
  limit: wholeNumber,
  fromRevision: (value, name) => wholeNumber(value, name, 1),
  ttl: orNull((value, name) => wholeNumber(value, name, 1)),
  pageSize: (value, name) => wholeNumber(value, name, 1),
  by: text,
  serializable: orNull(flag),
  keysOnly: orNull(flag),
  previous: orNull(flag),
  descending: flag,
  keepLease: flag,
  isLearner: flag,
  dryRun: flag,
  check: orNull(callback),
};

/**
 * Refuses unknown options, and wrong values of the options in `CHECKS` and of listeners (`on…`). A
 * misspelled option would silently store a key without its TTL, or connect without its user.
 */
export function checkNames(options: object, known: readonly string[]): void {
  // Any object with a `signal`, such as an AbortController or a Request, is a valid `CallOptions`.
  if (!isRecord(options) && !("signal" in Object(options)))
    throw new TypeError(`options are an object with ${known.join(", ")}, not ${kindOf(options)}`);
  const unknown = Object.keys(options).find(
    (name) => !known.includes(name) && options[name as never] !== undefined,
  );
  if (unknown === "prefix") throw new TypeError('write { prefix: "…" } in place of the key');
  if (unknown !== undefined)
    throw new TypeError(`unknown option ${unknown}; there are ${known.join(", ")}`);
  for (const name of known) {
    const value = options[name as never];
    if (value !== undefined) (/^on[A-Z]/.test(name) ? callback : CHECKS[name])?.(value, name);
  }
}

/** Like `checkNames`, but also allows the names of `CallOptions`. */
export function checkOptions<T extends object>(options: T, ...known: (keyof T & string)[]): void {
  checkNames(options, [...known, "signal", "timeoutMs"]);
}

/**
 * Like `checkOptions`, but also allows `ttl`, because programs reuse the options of `campaign` for
 * the other calls of an election, which ignore it.
 */
export function checkElectionOptions(options: object, ...known: string[]): void {
  checkNames(options, [...known, "ttl", "signal", "timeoutMs"]);
}

/**
 * Throws a TypeError if a function has got the surplus argument `extra`. A number is allowed,
 * because `Array.map` passes an index.
 */
export function checkNoMore(extra: unknown, name: string): void {
  if (extra !== undefined && typeof extra !== "number")
    throw new TypeError(`${name} has got one argument too many: ${kindOf(extra)}`);
}

export function putRequest(
  key: Bytes,
  value: Bytes,
  options: PutOptions & KeepLease,
): Init<api.PutRequest> {
  checkOneLease(options);
  return {
    key: bytesOf(key, "the key"),
    value: bytesOf(value, "the value"),
    lease: options.lease === undefined ? 0n : leaseIdOf(options.lease),
    ignoreLease: options.keepLease,
    prevKv: options.previous,
  };
}

function checkOneLease({ lease, ttl, keepLease }: PutOptions & KeepLease): void {
  if (lease !== undefined && ttl !== undefined)
    throw new TypeError("a key has a ttl or a lease, not both");
  if (keepLease && (lease !== undefined || ttl !== undefined))
    throw new TypeError("keepLease excludes a ttl and a lease");
}

/**
 * Returns `value` as JSON. Throws a TypeError if it is or contains a Promise, a Map or a Set, which
 * would silently become `{}`, or if it has no JSON at all, as with `undefined`.
 */
export function jsonOf(
  value: unknown,
  name: string,
  { hasBigInts } = { hasBigInts: false },
): string {
  const json = JSON.stringify(value, (_, part: unknown) => {
    if (["Promise", "Map", "Set"].includes(kindOf(part))) throw wrong(name, "JSON", part);
    return hasBigInts && typeof part === "bigint" ? jsonNumber(part) : part;
  });
  if (json === undefined) throw wrong(name, "JSON", value);
  return json;
}

/** Accepts signed ids, as members send them, and unsigned ids, as quordctl shows them. */
export function leaseIdOf(lease: { readonly id: bigint } | bigint): bigint {
  const id = typeof lease === "bigint" ? lease : lease?.id;
  if (typeof id !== "bigint")
    throw new TypeError("lease must be a lease or its id; was it awaited?");
  if (id < -(2n ** 63n) || id >= 2n ** 64n) throw wrong("the id of a lease", "of 64 bits", id);
  return BigInt.asIntN(64, id);
}

export function ttlOf(options: { readonly ttl?: number | undefined }): number {
  return wholeNumber(options.ttl ?? TTL_SECONDS, "ttl", 1);
}

export function wholeNumber(value: number, name: string, least = 0): number {
  if (Number.isSafeInteger(value) && value >= least) return value;
  throw wrong(name, `a whole number from ${least} on`, value, shown);
}

/** Returns `ms` if it is a number above 0, and throws otherwise. Infinity means no limit. */
export function duration(ms: number, name: string): number {
  if (typeof ms === "number" && ms > 0) return ms;
  throw wrong(name, "a number of milliseconds above 0", ms, shown);
}

export function oneOf<T extends string>(value: T, name: string, choices: readonly T[]): T {
  if (choices.includes(value)) return value;
  throw wrong(name, choices.map(shown).join(" or "), value, shown);
}

/** Refuses the empty text, and lone surrogates, which UTF-8 cannot hold. */
export function text(value: string, name: string): string {
  if (typeof value === "string" && value !== "" && value.isWellFormed()) return value;
  throw wrong(name, "a well-formed text", value);
}

export function flag(value: boolean, name: string): boolean {
  if (typeof value === "boolean") return value;
  throw wrong(name, "true or false", value, shown);
}

export function callback<T>(value: T, name: string): T {
  if (typeof value === "function") return value;
  throw wrong(name, "a function", value);
}

/** Checks the fields and not the class, because test runners make signals in other realms. */
function checkSignal(signal: AbortSignal, name: string): void {
  const methods = [signal.addEventListener, signal.removeEventListener];
  if (typeof signal.aborted !== "boolean" || methods.some((each) => typeof each !== "function"))
    throw wrong(name, "an AbortSignal", signal);
}

/** Makes a check also accept null, for options where null can only mean "none", as in `fetch`. */
function orNull<T>(check: (value: T, name: string) => unknown): typeof check {
  return (value, name) => value === null || check(value, name);
}

/**
 * Builds the error for a wrong argument. By default it names only the type of the value, because
 * the value may be a secret.
 */
export function wrong(name: string, wanted: string, value: unknown, show = kindOf): TypeError {
  return new TypeError(`${name} must be ${wanted}, not ${show(value)}`);
}

/**
 * True only for ordinary objects. Arrays, maps, promises and signals would otherwise be taken for
 * an object without fields.
 */
const isRecord = (value: unknown): value is Record<string, unknown> => kindOf(value) === "Object";

function kindOf(value: unknown): string {
  if (value === null || value === "") return JSON.stringify(value);
  if (typeof value !== "object") return typeof value;
  return Object.prototype.toString.call(value).slice("[object ".length, -1);
}

function shown(value: unknown): string {
  if (typeof value === "string") return JSON.stringify(value);
  return typeof value === "number" ? String(value) : kindOf(value);
}

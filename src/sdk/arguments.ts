/** Turns arguments into fields of requests. Programs in JavaScript get a TypeError for wrong ones. */
import { compareBytes, textToBytes } from "../base/index.ts";
import { FROM_KEY, prefixEnd } from "../client/index.ts";
import type { api, Init } from "../proto/index.ts";
import type { Bytes, Keys, PutOptions } from "./api/keys.ts";

const TTL_SECONDS = 10;
const NO_KEYS = { key: Uint8Array.of(1), rangeEnd: Uint8Array.of(1) };

export interface KeyRange {
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array;
}

/** Copies bytes, because a request may be sent after the caller has changed them. */
export function bytesOf(value: Bytes, name: string): Uint8Array {
  if (typeof value === "string") return textToBytes(value);
  if (ArrayBuffer.isView(value) && value.BYTES_PER_ELEMENT === 1) return Buffer.from(value);
  throw new TypeError(
    `${name} must be a string or a Uint8Array, not ${value === null ? "null" : typeof value}`,
  );
}

export function rangeOf(keys: Keys): KeyRange {
  if (typeof keys !== "object" || keys === null || ArrayBuffer.isView(keys))
    return { key: bytesOf(keys, "the key") };
  if ("prefix" in keys) {
    const prefix = bytesOf(keys.prefix, "prefix");
    return { key: orFirst(prefix), rangeEnd: prefixEnd(prefix) };
  }
  const key = orFirst(bytesOf(keys.from, "prefix or from"));
  if (!("to" in keys)) return { key, rangeEnd: FROM_KEY };
  const rangeEnd = bytesOf(keys.to, "to");
  // No key is below these two ends, but members read them as "one key" and as "no end".
  return compareBytes(rangeEnd, FROM_KEY) <= 0 ? NO_KEYS : { key, rangeEnd };
}

/** A misspelled option would silently store a key without its TTL, or connect without its user. */
export function checkNames(options: object, known: readonly string[]): void {
  if (typeof options !== "object")
    throw new TypeError(`options are an object with ${known.join(", ")}`);
  const unknown = Object.keys(options).find((name) => !known.includes(name));
  if (unknown === "prefix") throw new TypeError('write { prefix: "…" } in place of the key');
  if (unknown !== undefined)
    throw new TypeError(`unknown option ${unknown}; there are ${known.join(", ")}`);
}

/** The same for the options of a call, which include `CallOptions`. */
export function checkOptions<T extends object>(options: T, ...known: (keyof T & string)[]): void {
  checkNames(options, [...known, "signal", "timeoutMs"]);
}

const orFirst = (key: Uint8Array): Uint8Array => (key.length > 0 ? key : FROM_KEY);

export function putRequest(key: Bytes, value: Bytes, options: PutOptions): Init<api.PutRequest> {
  const { lease = 0n, previous: prevKv } = options;
  const id = typeof lease === "bigint" ? lease : lease?.id;
  if (typeof id !== "bigint")
    throw new TypeError("lease must be a lease or its id; was it awaited?");
  return { key: bytesOf(key, "the key"), value: bytesOf(value, "the value"), lease: id, prevKv };
}

export function wholeNumber<T extends number | undefined>(value: T, name: string, least = 0): T {
  if (value === undefined || (Number.isSafeInteger(value) && value >= least)) return value;
  throw new TypeError(`${name} must be a whole number from ${least} on, not ${value}`);
}

/** Infinity is no limit. */
export function duration(ms: number, name: string): number {
  if (typeof ms === "number" && ms > 0) return ms;
  throw new TypeError(`${name} must be a number of milliseconds above 0, not ${ms}`);
}

export function ttlOf(options: { readonly ttl?: number | undefined }): number {
  return wholeNumber(options.ttl ?? TTL_SECONDS, "ttl", 1);
}

/** Keys and values between bytes, JSON and URLs. common/base has all other work with bytes. */
import {
  anyTextToBytes,
  base64ToBytes,
  EMPTY_BYTES,
  textToBytes,
} from "../../../common/base/index.ts";

export interface KeyJson {
  readonly key?: string;
  readonly keyBase64?: string;
}

export interface ValueJson {
  readonly value?: string;
  readonly valueBase64?: string;
}

/** A key as `/v1/` lists it. The lease is in hex. */
export interface PairJson extends KeyJson, ValueJson {
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease?: string;
}

export const keyOf = ({ key, keyBase64 }: KeyJson): Uint8Array => bytesOf(key, keyBase64);
export const valueOf = ({ value, valueBase64 }: ValueJson): Uint8Array =>
  bytesOf(value, valueBase64);

function bytesOf(text: string | undefined, base64 = ""): Uint8Array {
  return text === undefined ? (base64ToBytes(base64) ?? EMPTY_BYTES) : textToBytes(text);
}

export function startsWith(bytes: Uint8Array, prefix: Uint8Array): boolean {
  return prefix.length <= bytes.length && prefix.every((byte, at) => bytes[at] === byte);
}

/** The parameters of a URL. Undefined ones are left out. */
export type Params = Readonly<Record<string, Uint8Array | string | number | boolean | undefined>>;

/**
 * A path of the console with a query. It is relative, since a proxy may show the console below any
 * path. Unlike `URLSearchParams`, this keeps bytes that are not UTF-8.
 */
export function href(path: string, params: Params = {}): string {
  const pairs = Object.entries(params).flatMap(([name, value]) => {
    if (value === undefined) return [];
    return `${name}=${escapeBytes(value instanceof Uint8Array ? value : anyTextToBytes(`${value}`))}`;
  });
  const relative = path.replace(/^\//, "./");
  return pairs.length === 0 ? relative : `${relative}?${pairs.join("&")}`;
}

function escapeBytes(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => {
    const character = String.fromCharCode(byte);
    if (/[\w./:~-]/.test(character)) return character;
    return `%${byte.toString(16).toUpperCase().padStart(2, "0")}`;
  }).join("");
}

/** The parameters of a query such as `?a=1&b=%FF`. */
export function parseQuery(search: string): Map<string, Uint8Array> {
  const pairs = search
    .slice(1)
    .split("&")
    .filter((pair) => pair !== "");
  return new Map(
    pairs.map((pair) => {
      const [name, ...value] = pair.split("=");
      return [name!, unescapeBytes(value.join("="))];
    }),
  );
}

function unescapeBytes(text: string): Uint8Array {
  const parts = text.replaceAll("+", " ").split(/%([\da-f]{2})/i);
  return Uint8Array.from(
    parts.flatMap((part, at) =>
      at % 2 === 0 ? Array.from(textToBytes(part)) : Number.parseInt(part, 16),
    ),
  );
}

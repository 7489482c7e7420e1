/**
 * The filters that work on the bytes of a value. A template holds bytes as `bytesToAnyText` gives
 * them, and Liquid's own filters would put U+FFFD in place of each byte that is not UTF-8.
 */
import { createHash, createHmac } from "node:crypto";
import { filters } from "liquidjs";
import { anyTextToBytes, bytesToAnyText, bytesToBase64 } from "../../../common/base/index.ts";
import type { Call, Handler } from "./handler.ts";

/** A lone surrogate that stands for no byte, as the escape `\ud800` of JSON makes one. */
const HALF_CHARACTER = /(?![\udc80-\udcff])\p{Surrogate}/u;
const OF_URLS = ["url_encode", "url_decode", "cgi_escape", "uri_escape"];

export const BYTE_FILTERS: Record<string, Handler> = {
  base64_encode(value) {
    return bytesToBase64(bytesOf(this, value));
  },
  base64_decode(value) {
    // Liquid's filter throws for text that is not base64, where `Buffer` would skip characters.
    (filters["base64_decode"] as Handler).call(this, value);
    return bytesToAnyText(Buffer.from(textOf(this, value), "base64"));
  },
  sha256(value) {
    return createHash("sha256").update(bytesOf(this, value)).digest("hex");
  },
  hmac_sha256(value, key) {
    return createHmac("sha256", bytesOf(this, key)).update(bytesOf(this, value)).digest("hex");
  },
  ...Object.fromEntries(OF_URLS.map((name) => [name, onlyUtf8(name)])),
};

/** Returns the text. Throws if `anyTextToBytes` would have to replace a part of it. */
export function encodable(text: string): string {
  if (text.isWellFormed() || !HALF_CHARACTER.test(text)) return text;
  throw new Error("the value has half a surrogate pair, which UTF-8 cannot hold");
}

/** Liquid's filter, with the cause in place of "URI malformed". */
function onlyUtf8(name: string): Handler {
  return function (value: unknown): unknown {
    try {
      return (filters[name] as Handler).call(this, value);
    } catch (error) {
      if (!(error instanceof URIError)) throw error;
      throw new Error(`the value is not UTF-8, which ${name} needs`, { cause: error });
    }
  };
}

function bytesOf(call: Call, value: unknown): Uint8Array {
  return anyTextToBytes(encodable(textOf(call, value)));
}

/** Any value as Liquid's filters read it. The text counts against the memory limit. */
function textOf(call: Call, value: unknown): string {
  return (filters["append"] as Handler).call(call, value, "") as string;
}

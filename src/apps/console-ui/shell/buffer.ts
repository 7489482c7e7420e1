/** As much of Node's `Buffer` as common/base needs. The build puts it in the place of the global. */

declare global {
  const Buffer: typeof PageBuffer;
}

type Encoding = "utf8" | "latin1" | "hex" | "base64";

/** Bytes are converted in pieces, because a function call can take only so many arguments. */
const PIECE_BYTES = 8192;

const PageBuffer = {
  allocUnsafeSlow: (length: number): Uint8Array => new Uint8Array(length),
  from,
};

function from(text: string, encoding: Encoding): Uint8Array;
function from(
  memory: ArrayBufferLike,
  at: number,
  length: number,
): { toString(as: Encoding): string };
function from(source: string | ArrayBufferLike, second: Encoding | number, length?: number) {
  if (typeof source === "string") return DECODE[second as Encoding](source);
  const bytes = new Uint8Array(source, second as number, length);
  return { toString: (encoding: Encoding) => ENCODE[encoding](bytes) };
}

const DECODE: Record<Encoding, (text: string) => Uint8Array> = {
  utf8: (text) => new TextEncoder().encode(text),
  latin1: (text) => new Uint8Array(text.length).map((_, at) => text.charCodeAt(at)),
  hex: (text) => Uint8Array.from(text.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16)),
  base64(text) {
    // Like Node's decoder, this never fails: it skips other characters, and a single last digit.
    const digits = text
      .replaceAll("-", "+")
      .replaceAll("_", "/")
      .replaceAll(/[^A-Za-z\d+/]/g, "");
    return DECODE.latin1(atob(digits.length % 4 === 1 ? digits.slice(0, -1) : digits));
  },
};

const ENCODE: Record<Encoding, (bytes: Uint8Array) => string> = {
  utf8: (bytes) => new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes),
  latin1(bytes) {
    let text = "";
    for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
      text += String.fromCharCode(...bytes.subarray(at, at + PIECE_BYTES));
    }
    return text;
  },
  hex: (bytes) => Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join(""),
  base64: (bytes) => btoa(ENCODE.latin1(bytes)),
};

export { PageBuffer as Buffer };

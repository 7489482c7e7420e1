import { bytesToText, textToBytes } from "../../common/base/index.ts";
import { CODE } from "../proto/index.ts";

export { CODE as Code, codeName } from "../proto/index.ts";

/** The outcome of a call. `message` is percent-encoded only when it is sent. */
export interface GrpcStatus {
  readonly code: number;
  readonly message: string;
  /** Set on a client's call that the server has certainly not processed. */
  readonly isUnprocessed?: boolean;
}

export const CANCELED: GrpcStatus = { code: CODE.canceled, message: "context canceled" };
export const OK: GrpcStatus = { code: CODE.ok, message: "" };

const PLAIN = /^[ -$&-~]*$/;

/**
 * Encodes a text as `grpc-message`: UTF-8, with %XX for the percent sign and for each byte that is
 * not printable ASCII.
 */
export function encodeMessage(text: string): string {
  if (PLAIN.test(text)) return text;
  let encoded = "";
  for (const byte of textToBytes(text)) {
    const plain = byte >= 0x20 && byte <= 0x7e && byte !== 0x25;
    encoded += plain
      ? String.fromCharCode(byte)
      : `%${byte.toString(16).toUpperCase().padStart(2, "0")}`;
  }
  return encoded;
}

/** Decodes a `grpc-message`. A % without two hexadecimal digits stays. */
export function decodeMessage(encoded: string): string {
  if (!encoded.includes("%")) return encoded;
  const bytes: number[] = [];
  for (let i = 0; i < encoded.length; i++) {
    const escape = /^%[0-9A-Fa-f]{2}/.exec(encoded.slice(i, i + 3));
    bytes.push(
      escape === null ? encoded.charCodeAt(i) & 0xff : Number.parseInt(escape[0].slice(1), 16),
    );
    if (escape !== null) i += 2;
  }
  return bytesToText(Uint8Array.from(bytes));
}

/** Quotes a byte string as Go's %q does: bytes that are not visible ASCII are escaped. */
export function quote(text: string): string {
  let quoted = '"';
  for (let i = 0; i < text.length; i++) quoted += quoteCharacter(text.charCodeAt(i));
  return `${quoted}"`;
}

function quoteCharacter(c: number): string {
  if (c === 0x22 || c === 0x5c) return `\\${String.fromCharCode(c)}`;
  if (c >= 0x20 && c < 0x7f) return String.fromCharCode(c);
  if (c === 0x09) return "\\t";
  return `\\x${c.toString(16).padStart(2, "0")}`;
}

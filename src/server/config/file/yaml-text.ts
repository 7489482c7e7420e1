import { type Encoding, encodingOf, quoteText } from "../../../common/base/index.ts";

/** A file is not valid YAML. The text is that of etcd's library. */
export class YamlError extends Error {}

/** Characters that a YAML file must not contain (YAML 1.1, §4.1.1). */
const FORBIDDEN = /[^\t\n\r\x20-\x7E\x85\xA0-\uD7FF\uE000-\uFFFD\u{10000}-\u{10FFFF}]/u;

/** All sequences that end a line (§4.1.4). */
const LINE_END = /\r\n?|[\n\x85\u2028\u2029]/g;

/**
 * Decodes a YAML file and ends each line by `\n`. A byte order mark selects UTF-16; the default is
 * UTF-8. Throws YamlError for bytes that are invalid in that encoding.
 */
export function decodeYaml(bytes: Uint8Array): string {
  const text = decode(bytes);
  const forbidden = FORBIDDEN.exec(text);
  if (forbidden === null) return text.replaceAll(LINE_END, "\n");
  const [character] = forbidden;
  const what =
    character === "\0" ? "a NUL byte, as in UTF-16 without a mark" : quoteText(character);
  const line = lineAt(text, forbidden.index);
  throw new YamlError(`control characters are not allowed (line ${line}: ${what})`);
}

const lineAt = (text: string, at: number): number => text.slice(0, at).split(LINE_END).length;

function decode(bytes: Uint8Array): string {
  const encoding = encodingOf(bytes);
  const problem = encoding === "utf-8" ? utf8Problem(bytes) : undefined;
  if (problem === undefined) return decodeAs(encoding, bytes);
  const line = lineAt(Buffer.from(bytes).toString("latin1"), problem.at);
  throw new YamlError(`${problem.what} (line ${line}: the file is not in UTF-8)`);
}

function decodeAs(encoding: Encoding, bytes: Uint8Array): string {
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    throw new YamlError(`invalid Unicode character (the file is not in ${encoding.toUpperCase()})`);
  }
}

/** The first byte that is not valid UTF-8, and the reason. */
function utf8Problem(bytes: Uint8Array): { at: number; what: string } | undefined {
  for (let at = 0, width = 0; at < bytes.length; at += width) {
    width = sequenceLength(bytes[at]!);
    if (width === 0) return { at, what: "invalid leading UTF-8 octet" };
    if (at + width > bytes.length) return { at, what: "incomplete UTF-8 octet sequence" };
    const rest = bytes.subarray(at + 1, at + width);
    if (rest.some((byte) => byte >> 6 !== 0b10))
      return { at, what: "invalid trailing UTF-8 octet" };
  }
  return undefined;
}

/** Bytes of the character that begins with `lead`; 0 when no character begins so. */
function sequenceLength(lead: number): number {
  if (lead < 0x80) return 1;
  if (lead >> 5 === 0b110) return 2;
  if (lead >> 4 === 0b1110) return 3;
  return lead >> 3 === 0b11110 ? 4 : 0;
}

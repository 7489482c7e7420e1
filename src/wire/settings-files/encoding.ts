/** What is decided from the bytes of a file, before any format reads them. */
import {
  bytesToAnyText,
  bytesToKey,
  DecodeError,
  decodeText,
  encodingOf,
  quoteText,
  textToBytes,
} from "../../common/base/index.ts";
import { KeyFileError } from "../key-files/index.ts";
import type { Findings } from "./findings.ts";
import { OptionError } from "./option-error.ts";

/** The advice for a file that is not in UTF-8. */
export const NAME_ENCODING = "name its encoding, as in --encoding=gbk, latin1 or utf-16le";

/**
 * The encodings whose extensions Node.js lacks, with their names in iconv. In place of a syllable
 * of CP949 or a character of Hong Kong, its decoder fails or gives a character of `MISREAD`.
 */
const PARTLY_KNOWN: ReadonlyMap<string, string> = new Map([
  ["euc-kr", "CP949"],
  ["big5", "BIG5-HKSCS"],
]);
const MISREAD = /[\x80-\x9f\p{Private_Use}]/u;

const UNPACK = "unpack it, and import each of its files";

/** Each signature has a byte that no text file has at that offset. */
const BINARIES: readonly (readonly [offset: number, signature: string, problem: string])[] = [
  [0, "PK\x03\x04", `a zip archive: ${UNPACK}`],
  [0, "PK\x05\x06", "an empty zip archive"],
  [257, "ustar\0", `a tar archive: ${UNPACK}`],
  [257, "ustar  \0", `a tar archive: ${UNPACK}`],
  [0, "\xfd7zXZ", "compressed with xz: unpack it first"],
  [0, "\x28\xb5\x2f\xfd", "compressed with zstd: unpack it first"],
  [
    0,
    "\x1f\x8b",
    "compressed with gzip: unpack it first; " +
      'in place of a snapshot of Consul, import the output of "consul kv export"',
  ],
  [0, "ZKSN\0", "a snapshot of ZooKeeper: export its nodes as JSON or YAML, and import that"],
  [
    16,
    "\xed\xda\x0c\xed",
    'a snapshot or database of etcd or quord: "quordutl snapshot restore" makes a cluster of it, ' +
      'where "quordctl get PREFIX --prefix -w json" prints a file to import',
  ],
];

/** Throws `KeyFileError` for an archive or a snapshot. The first 512 bytes are enough to tell. */
export function refuseBinary(bytes: Uint8Array): void {
  for (const [offset, signature, problem] of BINARIES) {
    if (bytesToKey(bytes.subarray(offset, offset + signature.length)) === signature)
      throw new KeyFileError(`the file is ${problem}`);
  }
}

/** Whether a file begins with the byte order mark of UTF-8 or UTF-16. */
export function hasByteOrderMark(bytes: Uint8Array): boolean {
  return encodingOf(bytes) !== "utf-8" || bytesToKey(bytes.subarray(0, 3)) === "\xef\xbb\xbf";
}

/** Converts a file to UTF-8, unless it has a byte order mark. Throws `KeyFileError`. */
export function transcode(bytes: Uint8Array, encoding: string, findings: Findings): Uint8Array {
  if (hasByteOrderMark(bytes)) return bytes;
  const asUtf8 = bytesToAnyText(bytes);
  const text = decodeAs(encoding, bytes);
  if (text !== asUtf8 && asUtf8.isWellFormed() && !asUtf8.includes("\0"))
    findings.difference("the file is also valid UTF-8, with other letters: leave out --encoding");
  return textToBytes(text);
}

function decodeAs(encoding: string, bytes: Uint8Array): string {
  const name = standardName(encoding);
  const iconvName = PARTLY_KNOWN.get(name);
  try {
    return decodeText(bytes, { encoding, invalid: signsOfMisreading(name) });
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    const orConvert =
      iconvName === undefined ? "" : `, or convert the file with "iconv -f ${iconvName} -t UTF-8"`;
    throw new KeyFileError(`${error.problem}: name another --encoding${orConvert}`);
  }
}

/**
 * The characters which show that a file is not in the encoding of this standard name. Code pages
 * decode the bytes that they do not assign as C1 controls, such as `81` in windows-1252.
 */
function signsOfMisreading(name: string): RegExp | undefined {
  if (name.startsWith("utf-")) return undefined;
  return PARTLY_KNOWN.has(name) ? MISREAD : /[\x80-\x9f]/;
}

/** For example `euc-kr` for `windows-949`. Throws `OptionError` for an unknown label. */
function standardName(label: string): string {
  try {
    return new TextDecoder(label).encoding;
  } catch {
    const known = "latin1, gbk, gb18030, big5, shift_jis, euc-kr, windows-1252 or utf-16le";
    throw new OptionError(`--encoding ${quoteText(label)} is unknown: try ${known}`);
  }
}

/** What is decided from the bytes of a file, before any format reads them. */
import { createMultibyteDecoder } from "@exodus/bytes/multi-byte.js";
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

/** Node.js misreads some characters of these, such as those of CP949 and of Hong Kong's Big5. */
const MULTI_BYTE: ReadonlySet<string> = new Set([
  "big5",
  "euc-jp",
  "euc-kr",
  "gb18030",
  "gbk",
  "iso-2022-jp",
  "shift_jis",
]);
/** Code pages decode the bytes that they do not assign as C1 controls, such as `81` in latin1. */
const UNASSIGNED = /[\x80-\x9f]/;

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
  // NUL shows UTF-16. Every file in ISO-2022-JP is valid UTF-8, since it has only ASCII's bytes.
  const mayBeUtf8 =
    asUtf8.isWellFormed() && !asUtf8.includes("\0") && standardName(encoding) !== "iso-2022-jp";
  if (text !== asUtf8 && mayBeUtf8)
    findings.difference("the file is also valid UTF-8, with other letters: leave out --encoding");
  return textToBytes(text);
}

function decodeAs(encoding: string, bytes: Uint8Array): string {
  const name = standardName(encoding);
  const hasAllOfUnicode = name.startsWith("utf-") || name === "gb18030";
  const decode = (file: Uint8Array, { fatal }: { fatal: boolean }): string =>
    createMultibyteDecoder(name, !fatal)(file);
  try {
    return decodeText(bytes, {
      encoding,
      invalid: hasAllOfUnicode ? undefined : UNASSIGNED,
      decode: MULTI_BYTE.has(name) ? decode : undefined,
    });
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    throw new KeyFileError(`${error.problem}: name another --encoding`);
  }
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

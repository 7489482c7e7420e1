/** The secret files of a template. They are read every second, so a new secret needs no SIGHUP. */
import { isDeepStrictEqual } from "node:util";
import { bytesToAnyText, encodingOf, systemErrorText } from "../../common/base/index.ts";
import { readFileInTime } from "../../common/files/index.ts";
import { sleep } from "../../common/timers/index.ts";
import type { Texts } from "../language/index.ts";

const POLL_MS = 1_000;
/** Control characters other than white space, and what invalid UTF-16 is decoded to. */
const NOT_IN_TEXT = /(?![\t\n\r])[\p{Cc}\ufffd]/u;

/**
 * Polls the files until the signal aborts. After the first read and after each change, calls
 * `onChange` with the texts by name, or with the message of a read error.
 */
export async function followFiles(
  paths: Texts,
  signal: AbortSignal,
  onChange: (state: Texts | string) => void,
): Promise<void> {
  for (let before: unknown; !signal.aborted; await sleep(POLL_MS, signal)) {
    const reads = Object.entries(paths).map(async ([name, path]) => [name, await textOf(path)]);
    const state = await Promise.all(reads).then(Object.fromEntries, systemErrorText);
    if (!isDeepStrictEqual(state, before)) onChange(state);
    before = state;
  }
}

/**
 * The texts of those files that can be read now. A command may run before `followFiles` has read
 * them, or while it gives only the error of another file.
 */
export async function readableSecrets(paths: Texts): Promise<string[]> {
  const texts = Object.values(paths).map((path) => textOf(path).catch(() => []));
  return (await Promise.all(texts)).flat();
}

/** Throws if the text is empty, because somebody may just be writing the file. */
async function textOf(path: string): Promise<string> {
  const text = secretOf(await readFileInTime(path));
  if (text === "") throw new Error(`${path} is empty`);
  return text;
}

/**
 * A text file loses its byte order mark and its last line end. A binary file, such as a keystore,
 * keeps all its bytes. It has NUL, or is not UTF-8 and has control characters, which a password in
 * Latin-1 lacks.
 */
export function secretOf(bytes: Uint8Array): string {
  const whole = bytesToAnyText(bytes);
  const isUtf16 = encodingOf(bytes) !== "utf-8";
  const text = isUtf16 ? new TextDecoder(encodingOf(bytes)).decode(bytes) : whole;
  const isBinary = whole.isWellFormed() ? text.includes("\0") : NOT_IN_TEXT.test(text);
  return isBinary ? whole : text.replace(/^\ufeff|\r?\n$/g, "");
}

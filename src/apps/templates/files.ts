/** The secret files of a template. They are read every second, so a new secret needs no SIGHUP. */
import { isDeepStrictEqual } from "node:util";
import { bytesToAnyText, encodingOf, systemErrorText } from "../../common/base/index.ts";
import { readFileInTime } from "../../common/files/index.ts";
import { sleep } from "../../common/timers/index.ts";

const POLL_MS = 1_000;

export type Texts = Readonly<Record<string, string>>;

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

/** Masks secrets in a message, and also their parts: quoting splits them, and messages cut them. */
export function withoutSecrets(output: string, secrets: readonly string[]): string {
  const parts = [...secrets, ...(secrets.join(" ").match(/[\p{L}\w+/.-]{4,}/gu) ?? [])];
  for (const part of parts.sort((a, b) => b.length - a.length))
    output = output.replaceAll(part, "…");
  return output.replace(/[\p{L}\d]{4,}/gu, (word) => (secrets.join().includes(word) ? "…" : word));
}

/**
 * Reads a file as text, without a byte order mark and the last line end. Throws if the text is
 * empty, because somebody may just be writing the file.
 */
async function textOf(path: string): Promise<string> {
  const bytes = await readFileInTime(path);
  const isUtf8 = encodingOf(bytes) === "utf-8";
  const whole = isUtf8 ? bytesToAnyText(bytes) : new TextDecoder(encodingOf(bytes)).decode(bytes);
  const text = whole.replace(/^\ufeff|\r?\n$/g, "");
  if (text === "") throw new Error(`${path} is empty`);
  return text;
}

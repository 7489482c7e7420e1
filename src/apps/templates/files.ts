import { isDeepStrictEqual } from "node:util";
import { bytesToAnyText, encodingOf, systemErrorText } from "../../common/base/index.ts";
import { readFileInTime } from "../../common/files/index.ts";
import { sleep } from "../../common/timers/index.ts";

const POLL_MS = 1_000;

type Texts = Readonly<Record<string, string>>;

/** The secret files of a template. They are read every second, so a new secret needs no SIGHUP. */
export class Files {
  /** The texts by name, or why one is missing. Undefined before the first read. */
  state: { readonly texts: Texts } | { readonly failure: string } | undefined;

  /** Follows the paths until the signal is aborted. */
  constructor(paths: Texts, signal: AbortSignal, onChange: () => void) {
    void this.#follow(paths, signal, onChange);
  }

  async #follow(paths: Texts, signal: AbortSignal, onChange: () => void): Promise<void> {
    for (; !signal.aborted; await sleep(POLL_MS, signal)) {
      const reads = Object.entries(paths).map(async ([name, path]) => [name, await textOf(path)]);
      const state = await Promise.all(reads).then(
        (pairs) => ({ texts: Object.fromEntries(pairs) as Texts }),
        (error: Error) => ({ failure: systemErrorText(error) }),
      );
      if (isDeepStrictEqual(state, this.state)) continue;
      this.state = state;
      onChange();
    }
  }
}

/** Masks secrets in the output of a command. Quoting cuts a secret into parts, so each is masked. */
export function withoutSecrets(output: string, secrets: readonly string[]): string {
  const parts = secrets.flatMap((secret) => [secret, ...(secret.match(/[\w+/.-]{4,}/g) ?? [])]);
  return parts.reduce((text, part) => text.replaceAll(part, "…"), output);
}

/** Without a byte order mark and the last line end. An empty file may be about to be written. */
async function textOf(path: string): Promise<string> {
  const bytes = await readFileInTime(path);
  const encoding = encodingOf(bytes);
  const whole =
    encoding === "utf-8" ? bytesToAnyText(bytes) : new TextDecoder(encoding).decode(bytes);
  const text = whole.replace(/^\ufeff|\r?\n$/g, "");
  if (text === "") throw new Error(`${path} is empty`);
  return text;
}

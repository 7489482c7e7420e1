/**
 * The cache file of a catalog is text. Each line after the first holds a key and its value, as
 * `layout.ts` defines them, so that the file is read by the same rules as the cluster.
 *
 *   {"version":1,"revision":812,"savedAt":1700000000000,"instances":1}
 *   services/api/10.0.0.7:80 {"Op":0,"Addr":"10.0.0.7:80","Metadata":null,"Version":1}
 */
import { bytesToText } from "../../common/base/index.ts";
import { readFileInTime, replacePrivateFile } from "../../common/files/index.ts";
import { sleep } from "../../common/timers/index.ts";
import type { Instance } from "./instance.ts";
import { encodeRecord, isPassing, keyOf } from "./layout.ts";
import type { Pair } from "./table.ts";

const VERSION = 1;
/** The pause after each write of the file, however often the directory changes. */
const SAVE_PAUSE_MS = 5_000;
/** The file is written in pieces of this many characters. Other work runs between them. */
const PIECE_LENGTH = 32 * 1024;
const [NEWLINE, SPACE] = [0x0a, 0x20];

interface Source {
  readonly revision: number;
  names(): Iterable<string>;
  instances(service: string): readonly Instance[];
}

interface Saved {
  readonly revision: number;
  /** When the file was saved, in milliseconds since 1970. */
  readonly savedAt: number;
  readonly pairs: Iterable<Pair>;
}

/**
 * Keeps the catalog's last state in a file. Failures only go to `onError`, because the file is just
 * a cache of the cluster.
 */
export class CatalogFile {
  readonly #path: string;
  readonly #source: Source;
  readonly #onError: (error: Error) => void;
  readonly #closing = new AbortController();
  #isDue = false;
  #isFailing = false;
  /**
   * The loop that writes the file. Undefined unless a write, or the pause after one, is under way.
   */
  #saving: Promise<void> | undefined;

  constructor(path: string, source: Source, onError: (error: Error) => void) {
    this.#path = path;
    this.#source = source;
    this.#onError = onError;
  }

  /**
   * Reads the file. Resolves with undefined if it is missing or unusable; an unusable file is also
   * reported to `onError`.
   */
  async load(): Promise<Saved | undefined> {
    try {
      const [head, ...lines] = linesOf(await readFileInTime(this.#path));
      const { version, revision, savedAt, instances } = headerOf(head);
      if (typeof version !== "number") throw new Error("it is not a cache of services");
      if (version !== VERSION) throw new Error(`it has the version ${version}, not ${VERSION}`);
      if (typeof revision !== "number" || typeof savedAt !== "number" || instances !== lines.length)
        throw new Error("it is incomplete");
      return { revision, savedAt, pairs: pairsOf(lines) };
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") this.#report("read", error);
      return undefined;
    }
  }

  saveSoon(): void {
    this.#isDue = true;
    this.#saving ??= this.#saveWhileDue();
  }

  /** Writes any unsaved change now, without waiting for the end of the pause. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#saving;
  }

  async #saveWhileDue(): Promise<void> {
    const { signal } = this.#closing;
    while (this.#isDue || (this.#isFailing && !signal.aborted)) {
      this.#isDue = false;
      await this.#save();
      await sleep(SAVE_PAUSE_MS, signal);
    }
    this.#saving = undefined;
  }

  async #save(): Promise<void> {
    const source = this.#source;
    // The catalog replaces a service's array and never edits it, so these arrays cannot change
    // during the write.
    const services = Array.from(source.names(), (name) => source.instances(name));
    try {
      await replacePrivateFile(this.#path, piecesOf(source.revision, services));
      this.#isFailing = false;
    } catch (error) {
      if (!this.#isFailing) this.#report("write", error);
      this.#isFailing = true;
    }
  }

  #report(verb: string, error: unknown): void {
    const { message } = error as Error;
    this.#onError(new Error(`cannot ${verb} the cache of services ${this.#path}: ${message}`));
  }
}

function* piecesOf(revision: number, services: (readonly Instance[])[]): Generator<string> {
  const instances = services.reduce((sum, { length }) => sum + length, 0);
  let piece = `${JSON.stringify({ version: VERSION, revision, savedAt: Date.now(), instances })}\n`;
  for (const instance of services.flat()) {
    const key = keyOf(isPassing(instance) ? "up" : "down", instance);
    piece += `${bytesToText(key)} ${bytesToText(encodeRecord(instance))}\n`;
    if (piece.length < PIECE_LENGTH) continue;
    yield piece;
    piece = "";
  }
  yield piece;
}

/** Yields the lines of the file, except a last line that lacks its newline. */
function* linesOf(file: Buffer): Generator<Buffer> {
  for (let at = 0, end; (end = file.indexOf(NEWLINE, at)) >= 0; at = end + 1)
    yield file.subarray(at, end);
}

function headerOf(line: Buffer | undefined): Record<string, unknown> {
  try {
    return JSON.parse(String(line)) ?? {};
  } catch {
    return {};
  }
}

function* pairsOf(lines: readonly Buffer[]): Generator<Pair> {
  for (const line of lines) {
    const space = line.indexOf(SPACE);
    yield { key: line.subarray(0, space), value: line.subarray(space + 1) };
  }
}

import { systemErrorText } from "../../../common/base/index.ts";
import { type Entry, entryBytes } from "../../../wire/proto/index.ts";
import type { State } from "../../../state/apply/index.ts";
import type { MemoryStorage } from "../../raft/index.ts";
import type { LogPort, TimePort } from "../ports.ts";

/** Bounds of a slice, which has at least one entry. */
const SLICE_ENTRIES = 2048;
const SLICE_BYTES = 256 * 1024;

/** An entry that cannot be read for so long counts as gone, so that a backup begins anew. */
const UNREADABLE_MS_MAX = 60_000;

/** A file of the log cannot be read now. A later attempt may succeed. */
export class UnreadableLog extends Error {
  override readonly name = "UnreadableLog";
}

export interface AppliedLogOptions {
  readonly state: Pick<State, "appliedIndex" | "store">;
  readonly storage: MemoryStorage;
  readonly log: Pick<LogPort, "readCommitted">;
  readonly time: Pick<TimePort, "now">;
}

/** Reads applied entries for backups. A reader keeps no entry from being dropped. */
export class AppliedLog {
  /** The last entry that can be read, and the revision of the store right after it. */
  end = { index: 0, revision: 0 };
  readonly #options: AppliedLogOptions;
  /** The last entry that could not be read, and the time of the first attempt. */
  #unreadable = { index: 0, sinceMs: 0 };

  constructor(options: AppliedLogOptions) {
    this.#options = options;
  }

  /** Call after a batch: within a long entry, the revision may be ahead of the applied index. */
  applied(): void {
    const { state, storage } = this.#options;
    if (state.appliedIndex > storage.lastIndex) return;
    this.end = { index: state.appliedIndex, revision: state.store.currentRevision };
  }

  /**
   * The entries from `from` to `last`, which is not beyond `end`, in slices that may be empty. They
   * come from memory or else from the files, and end early at an entry that neither has. Throws
   * `UnreadableLog`.
   */
  async *read(range: { from: number; last: number }): AsyncGenerator<readonly Entry[], void> {
    const { storage } = this.#options;
    const { last } = range;
    let next = range.from;
    while (next <= last) {
      const from = next;
      const to = Math.min(last + 1, from + SLICE_ENTRIES);
      const kept = storage.entries({ from, to, bytesMax: SLICE_BYTES });
      for await (const entries of kept ? [kept] : this.#readFiles(from)) {
        for (const slice of slicesOf(entries.slice(0, last + 1 - next))) {
          next += slice.length;
          yield slice;
        }
        if (next > last || next >= storage.firstIndex) break;
      }
      if (next === from) return;
    }
  }

  async *#readFiles(from: number): AsyncGenerator<readonly Entry[], void> {
    const { log, time } = this.#options;
    let index = from;
    try {
      for await (const entries of log.readCommitted(from)) {
        index += entries.length;
        yield entries;
      }
    } catch (error) {
      if (this.#unreadable.index !== index) this.#unreadable = { index, sinceMs: time.now() };
      if (time.now() - this.#unreadable.sinceMs >= UNREADABLE_MS_MAX) return;
      const reason = systemErrorText(error as Error);
      throw new UnreadableLog(`this member cannot read entry ${index} of its log: ${reason}`);
    }
  }
}

/** One hard state may commit many entries at once. */
function* slicesOf(entries: readonly Entry[]): Generator<readonly Entry[]> {
  let start = 0;
  let bytes = 0;
  for (let at = 0; at < entries.length; at++) {
    if (bytes >= SLICE_BYTES || at - start === SLICE_ENTRIES) {
      yield entries.slice(start, at);
      [start, bytes] = [at, 0];
    }
    bytes += entryBytes(entries[at]!);
  }
  yield entries.slice(start);
}

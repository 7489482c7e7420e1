import { type Entry, entryBytes } from "../../../wire/proto/index.ts";
import type { State } from "../../../state/apply/index.ts";
import type { MemoryStorage } from "../../raft/index.ts";
import type { LogPort } from "../ports.ts";

/** Bounds of a slice, which has at least one entry. */
const SLICE_ENTRIES = 2048;
const SLICE_BYTES = 256 * 1024;

export interface AppliedLogOptions {
  readonly state: Pick<State, "appliedIndex" | "store">;
  readonly storage: MemoryStorage;
  readonly log: Pick<LogPort, "readCommitted">;
}

/** Reads applied entries for backups. A reader keeps no entry from being dropped. */
export class AppliedLog {
  /** The last entry that can be read, and the revision of the store right after it. */
  end = { index: 0, revision: 0 };
  readonly #options: AppliedLogOptions;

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
   * come from memory or else from the files, and end early at an entry that neither has.
   */
  async *read(range: { from: number; last: number }): AsyncGenerator<readonly Entry[], void> {
    const { storage, log } = this.#options;
    const { last } = range;
    let next = range.from;
    while (next <= last) {
      const from = next;
      const to = Math.min(last + 1, from + SLICE_ENTRIES);
      const kept = storage.entries({ from, to, bytesMax: SLICE_BYTES });
      for await (const entries of kept ? [kept] : log.readCommitted(from)) {
        for (const slice of slicesOf(entries.slice(0, last + 1 - next))) {
          next += slice.length;
          yield slice;
        }
        if (next > last || next >= storage.firstIndex) break;
      }
      if (next === from) return;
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

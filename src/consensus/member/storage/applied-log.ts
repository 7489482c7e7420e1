import { systemErrorText } from "../../../common/base/index.ts";
import { type Entry, packEntry, type Writer } from "../../../wire/proto/index.ts";
import type { State } from "../../../state/apply/index.ts";
import type { MemoryStorage } from "../../raft/index.ts";
import type { LogPort, TimePort } from "../ports.ts";

/** A slice ends after this many entries or bytes. It takes at least one entry, however large. */
const SLICE_ENTRIES = 2048;
const SLICE_BYTES = 256 * 1024;

/** An entry that has been unreadable for this long counts as gone, so that a backup starts over. */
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

/** Reads applied entries for backups. A reader does not keep the log from dropping entries. */
export class AppliedLog {
  /** The last entry that can be read, and the revision of the store right after it. */
  end = { index: 0, revision: 0 };
  readonly #options: AppliedLogOptions;
  /**
   * When each entry first failed to be read, by index. Several backups may be stuck at different
   * entries.
   */
  readonly #unreadableSince = new Map<number, number>();

  constructor(options: AppliedLogOptions) {
    this.#options = options;
  }

  /**
   * Updates `end`, unless the applied index is beyond the log in memory. Call it only after a
   * batch: within a long entry, the revision may be ahead of the applied index.
   */
  applied(): void {
    const { state, storage } = this.#options;
    if (state.appliedIndex > storage.lastIndex) return;
    this.end = { index: state.appliedIndex, revision: state.store.currentRevision };
  }

  /**
   * Reads the entries from `from` to `last`, which is not beyond `end`, from memory or else from the
   * files. Each step packs a slice into `w` and yields its number of entries, which may be 0. The
   * steps end early at an entry that is gone. Throws `UnreadableLog`.
   */
  async *read(range: { from: number; last: number }, w: Writer): AsyncGenerator<number, void> {
    const { storage } = this.#options;
    const { last } = range;
    let next = range.from;
    const packUpTo = (upTo: number, entryAt: (index: number) => Entry): number => {
      const first = next;
      const end = Math.min(upTo + 1, first + SLICE_ENTRIES);
      for (w.reset(); next < end && w.length < SLICE_BYTES; next++) packEntry(w, entryAt(next));
      return next - first;
    };
    while (next <= last) {
      while (next <= last && next >= storage.firstIndex) {
        yield packUpTo(last, (index) => storage.view(index));
      }
      if (next > last) return;
      const from = next;
      for await (const entries of this.#readFiles(from)) {
        // The entries may need several slices, since one hard state may commit many at once.
        const first = next;
        const upTo = Math.min(last, first + entries.length - 1);
        do yield packUpTo(upTo, (index) => entries[index - first]!);
        while (next <= upTo);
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
      if (this.#isGone(index, time.now())) return;
      const reason = systemErrorText(error as Error);
      throw new UnreadableLog(`this member cannot read entry ${index} of its log: ${reason}`);
    }
  }

  /**
   * Records a failed read, and returns whether the entry counts as gone. Old records are dropped,
   * so that a later failure gets its full time again.
   */
  #isGone(index: number, nowMs: number): boolean {
    const since = this.#unreadableSince;
    for (const [other, ms] of since) if (nowMs - ms > 2 * UNREADABLE_MS_MAX) since.delete(other);
    if (!since.has(index)) since.set(index, nowMs);
    return nowMs - since.get(index)! >= UNREADABLE_MS_MAX;
  }
}

import { Arena } from "../../common/base/index.ts";
import {
  type Entry,
  Reader,
  readEntry,
  readHardState,
  readWalSnapshot,
  type SnapshotMeta,
} from "../../wire/proto/index.ts";
import { type Frame, RECORD } from "./record.ts";

/**
 * Picks the committed entries out of the records of a log, in one pass. A later record may replace
 * an entry, so an entry is held back until a hard state commits it.
 */
export class CommittedEntries {
  /** The index of the first entry that is not known to be committed. */
  #next: number;
  /** Consecutive entries from `#next` on. */
  readonly #held: Entry[] = [];
  #committed: Entry[] = [];
  #crc: number | undefined;
  readonly #arena = new Arena();

  /**
   * The records must begin where the log had no entry `from` yet. `crc` is the running checksum
   * there; the beginning of a segment needs none.
   */
  constructor(from: number, crc?: number) {
    this.#next = from;
    this.#crc = crc;
  }

  /**
   * Reads the next record. Returns false if no further entry can be trusted: the checksum is wrong,
   * an entry leaves a gap, or a snapshot of the leader has taken the place of the next entry.
   */
  accept(frame: Frame, bytes: Uint8Array): boolean {
    if (frame.crc !== frame.checksum(this.#crc ?? frame.crc, bytes)) return false;
    this.#crc = frame.crc;
    const r = new Reader(bytes, frame.dataStart, frame.dataEnd);
    if (frame.type === RECORD.entry) return this.#hold(readEntry(r));
    if (frame.type === RECORD.snapshot) return this.#isOwn(readWalSnapshot(r));
    if (frame.type === RECORD.state) this.#commit(readHardState(r).commit);
    return true;
  }

  /**
   * The entries that were committed since the last call. Their data are copies, which stay valid
   * while the log is read on.
   */
  take(): Entry[] {
    const committed = this.#committed;
    this.#committed = [];
    return committed;
  }

  #hold({ term, index, type, data }: Entry): boolean {
    const at = index - this.#next;
    if (at > this.#held.length) return false;
    this.#held.length = Math.max(0, at);
    if (at >= 0) this.#held.push({ term, index, type, data: this.#arena.copy(data) });
    return true;
  }

  /**
   * Whether a snapshot position matches this log's own entries. If not, it is a leader's snapshot:
   * the next hard state commits that snapshot, and not the held entries that it replaced.
   */
  #isOwn({ index, term }: SnapshotMeta): boolean {
    return index < this.#next || this.#held[index - this.#next]?.term === term;
  }

  #commit(index: number): void {
    for (const entry of this.#held.splice(0, Math.max(0, index + 1 - this.#next))) {
      this.#committed.push(entry);
      this.#next++;
    }
  }
}

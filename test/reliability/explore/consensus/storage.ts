import { EMPTY_BYTES } from "../../../../src/common/base/index.ts";
import type {
  Entry,
  Snapshot,
  SnapshotMeta,
  Storage,
} from "../../../../src/consensus/raft/index.ts";
import { confStateOf } from "../../../../src/state/cluster/index.ts";
import type { Database } from "./database.ts";
import type { Wal } from "./wal.ts";

/** Raft's log in an array. The slabs of `MemoryStorage` are too large to copy for each step. */
export class ArrayStorage implements Storage {
  /** Raft reads this only in its constructor. */
  private readonly initial: ReturnType<Storage["initialState"]>;
  private meta: SnapshotMeta;
  private log: readonly Entry[];

  /** As in `restoreLog`, the members are those of the database. */
  constructor({ hardState, snapshot, entries }: Wal, { roster }: Database) {
    this.initial = { hardState, confState: confStateOf(roster.members) };
    this.meta = snapshot;
    this.log = entries;
  }

  initialState(): ReturnType<Storage["initialState"]> {
    return this.initial;
  }

  get firstIndex(): number {
    return this.meta.index + 1;
  }

  get lastIndex(): number {
    return this.meta.index + this.log.length;
  }

  term(index: number): number | undefined {
    return index === this.meta.index ? this.meta.term : this.log[index - this.firstIndex]?.term;
  }

  entries({ from, to }: { from: number; to: number }): Entry[] | undefined {
    const { firstIndex } = this;
    return from < firstIndex ? undefined : this.log.slice(from - firstIndex, to - firstIndex);
  }

  snapshot(): Snapshot {
    return { meta: this.meta, data: EMPTY_BYTES };
  }

  append(entries: readonly Entry[]): void {
    const from = entries[0]?.index ?? Infinity;
    this.log = [...this.log.filter(({ index }) => index < from), ...entries];
  }

  compact(meta: SnapshotMeta): void {
    this.meta = meta;
    this.log = this.log.filter(({ index }) => index > meta.index);
  }

  replaceWith(meta: SnapshotMeta): void {
    this.meta = meta;
    this.log = [];
  }
}

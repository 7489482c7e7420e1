import type { Entry, HardState, Snapshot, SnapshotMeta } from "../../wire/proto/index.ts";
import type { SnapshotFiles } from "./snapshot-files.ts";
import type { WalFiles } from "./wal-files.ts";

/** The write-ahead log together with its snapshot files. */
export class DurableLog {
  readonly #wal: WalFiles;
  readonly #snapshots: SnapshotFiles;

  constructor(wal: WalFiles, snapshots: SnapshotFiles) {
    this.#wal = wal;
    this.#snapshots = snapshots;
  }

  append(batch: {
    readonly hardState: HardState | undefined;
    readonly entries: readonly Entry[];
    readonly mustSync: boolean;
  }): Promise<void> {
    return this.#wal.append(batch);
  }

  /** Writes the snapshot file first, because the log must not name a missing file. */
  async saveSnapshot(meta: SnapshotMeta, v2json: Uint8Array): Promise<void> {
    await this.#snapshots.save({ meta, data: v2json });
    await this.#wal.saveSnapshot(meta);
    await this.#snapshots.purge(meta);
  }

  /**
   * Saves a snapshot that the leader sent, and then the hard state that commits it. After a crash,
   * the snapshot counts only if both are there.
   */
  async installSnapshot(snapshot: Snapshot, hardState: HardState): Promise<void> {
    await this.#snapshots.save(snapshot);
    await this.#wal.installSnapshot(snapshot.meta, hardState);
    await this.#snapshots.purge(snapshot.meta);
  }

  readCommitted(from: number): AsyncIterable<readonly Entry[]> {
    return this.#wal.readCommitted(from);
  }

  check(): AsyncIterable<number> {
    return this.#wal.check();
  }

  release(index: number): Promise<void> {
    return this.#wal.release(index);
  }

  close(): Promise<void> {
    return this.#wal.close();
  }
}

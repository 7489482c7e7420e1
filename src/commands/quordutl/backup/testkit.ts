/** For tests and benches: writes the backup of an `Original` into a folder. */
import { utimesSync } from "node:fs";
import { join } from "node:path";
import { entryTimeMs } from "../../../wire/proto/index.ts";
import {
  type Archive,
  openArchive,
  RunWriter,
  type Segment,
  type Snapshot,
} from "../../../storage/archive/index.ts";
import { prune } from "../../../storage/archive/testkit.ts";
import { Original, SETTINGS } from "../../../server/replay/testkit.ts";

export interface RecorderOptions {
  readonly clusterId?: bigint;
  readonly keyFile?: string;
  /** If false, the backup has only snapshots, like a backup of etcd. */
  readonly hasLog?: boolean;
}

let originals = 0;

/** A timeline in the folder `backups` of a directory. */
export class Recorder {
  readonly original: Original;
  readonly folder: string;
  archive: Archive;
  writer: RunWriter;
  readonly #hasLog: boolean;

  private constructor(original: Original, folder: string, options: RecorderOptions) {
    const { clusterId = 0xc1n, keyFile, hasLog = true } = options;
    this.archive = openArchive(folder, { flags: {}, env: { QUORD_BACKUP_KEY_FILE: keyFile } });
    this.original = original;
    this.folder = folder;
    this.writer = new RunWriter(this.archive, clusterId);
    this.#hasLog = hasLog;
  }

  static async open(dir: string, options: RecorderOptions = {}): Promise<Recorder> {
    const original = await Original.open(join(dir, `original-${originals++}`));
    return new Recorder(original, join(dir, "backups"), options);
  }

  async snapshot(): Promise<Snapshot> {
    const { state, revision, nowMs: timeMs } = this.original;
    const at = { index: state.appliedIndex, revision, timeMs };
    const facts = { ...at, settings: this.#hasLog ? SETTINGS : undefined };
    const snapshot = await this.writer.putSnapshot(await this.original.snapshot(), facts);
    // The file's time is set from the clock of the `Original` too.
    utimesSync(join(this.folder, snapshot.name), timeMs / 1000, timeMs / 1000);
    return snapshot;
  }

  /** Continues in a new run, with another encryption key. All entries must have been shipped. */
  changeKey(keyFile: string): void {
    const parent = { run: this.writer.run, index: this.original.state.appliedIndex };
    this.archive = openArchive(this.folder, { flags: {}, env: { QUORD_BACKUP_KEY_FILE: keyFile } });
    this.writer = new RunWriter(this.archive, parent.run.clusterId, parent);
  }

  /** Records this retention, and deletes by it. */
  async retain(keepMs: number): Promise<void> {
    await prune(this.archive, { keepMs, nowMs: this.original.nowMs });
  }

  /** Ships the entries since the last call. */
  segment(): Promise<Segment> {
    const { revision, nowMs } = this.original;
    const entries = this.original.takeLog();
    const times = entries.map(({ data }) => entryTimeMs(data) || nowMs);
    const [earliestMs, latestMs] = [Math.min(...times), Math.max(...times)];
    return this.writer.putSegment(entries, { revision, earliestMs, latestMs });
  }
}

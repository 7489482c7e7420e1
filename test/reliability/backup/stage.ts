/** A backup in the process of a test, with a destination that can be taken away. */
import type { TestContext } from "node:test";
import { Backup, type BackupOptions } from "../../../src/apps/backup/backup.ts";
import { dial } from "../../../src/client/core/index.ts";
import { Logger } from "../../../src/common/observe/index.ts";
import {
  type Archive,
  openArchive,
  readCatalog,
  readEntries,
  StoreError,
  type Timeline,
} from "../../../src/storage/archive/index.ts";
import type { Entry } from "../../../src/wire/proto/index.ts";
import { freshDir } from "../../lib/processes.ts";
import { until } from "../../lib/until.ts";

export class Stage {
  readonly folder = freshDir();
  readonly archive: Archive = openArchive(this.folder, { flags: {}, env: {} });
  /** While it is set, uploads fail in this way. */
  outage: StoreError["problem"] | undefined;
  uploads = 0;
  readonly #t: TestContext;
  readonly #endpoints: readonly string[];

  constructor(t: TestContext, endpoints: readonly string[]) {
    this.#t = t;
    this.#endpoints = endpoints;
    const { store } = this.archive;
    const put = store.put.bind(store);
    store.put = async (...args) => {
      if (this.outage) throw new StoreError(this.outage, `the store is ${this.outage}`);
      await put(...args);
      this.uploads++;
    };
  }

  make(changes: Partial<BackupOptions> = {}): Backup {
    return new Backup({
      endpoints: this.#endpoints,
      access: { dial, patienceMs: 30_000 },
      archive: this.archive,
      isOnce: false,
      uploadIntervalMs: 10,
      snapshotIntervalMs: 3_600_000,
      retentionMs: 0,
      tempDir: this.folder,
      logger: new Logger({ level: "fatal" }),
      ...changes,
    });
  }

  once(changes: Partial<BackupOptions> = {}): Promise<void> {
    return this.make({ ...changes, isOnce: true }).run();
  }

  /** Resolves when the backup has its first snapshot. It is stopped with the test. */
  async start(changes: Partial<BackupOptions> = {}): Promise<Backup> {
    const backup = this.make(changes);
    const running = backup.run();
    this.#t.after(() => {
      this.outage = undefined;
      backup.stop();
      return running;
    });
    await Promise.race([running, until(() => backup.status.revision)]);
    return backup;
  }

  async timelines(): Promise<readonly Timeline[]> {
    return (await readCatalog(this.archive)).timelines;
  }

  /** Rejects if an entry behind the first snapshot is missing. */
  async entries({ snapshots, segments }: Timeline): Promise<Entry[]> {
    const entries: Entry[] = [];
    for await (const some of readEntries(this.archive, segments, snapshots[0]!.index)) {
      entries.push(...some);
    }
    return entries;
  }
}

/** Waits until the backup has all writes from before this call. */
export async function complete({ status }: Backup): Promise<void> {
  // The first confirmation may answer a question from before the call.
  for (let confirmations = 0; confirmations < 2; confirmations++) {
    const sinceMs = Date.now();
    await until(() => status.completeMs > sinceMs);
  }
}

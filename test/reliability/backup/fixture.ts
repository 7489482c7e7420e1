/** A backup that runs in the test's process, with a destination that can be made to fail. */
import type { TestContext } from "node:test";
import { Runner, type RunnerOptions } from "../../../src/apps/backup/runner.ts";
import { dial } from "../../../src/client/core/index.ts";
import { Logger } from "../../../src/common/observe/index.ts";
import { cluster, type TestOptions } from "../../../src/server/embedded/index.ts";
import {
  type Archive,
  openArchive,
  readCatalog,
  readEntries,
  StoreError,
  type Timeline,
} from "../../../src/storage/archive/index.ts";
import type { Entry } from "../../../src/wire/proto/index.ts";
import { KV } from "../../lib/api.ts";
import { Client } from "../../lib/grpc.ts";
import { freshDir } from "../../lib/processes.ts";
import { eventually, until } from "../../lib/until.ts";

export async function setUp(t: TestContext, size = 1, options: TestOptions = {}) {
  const servers = await cluster(size, options);
  const clients = servers.endpoints.map((url) => new Client(new URL(url).host));
  const fixture = new Fixture(t, servers.endpoints);
  t.after(async () => {
    for (const client of clients) client.close();
    await servers.close();
  });
  /** Resolves to the revision. */
  const put = async (key: string, { at = 0, bytes = 1 } = {}): Promise<number> => {
    const request = { key: Buffer.from(key), value: new Uint8Array(bytes) };
    const call = () => clients[at]!.call(KV.method.put, request, { deadline: Date.now() + 5000 });
    return Number((await eventually(call)).header!.revision);
  };
  return { servers, clients, fixture, put };
}

export class Fixture {
  readonly folder = freshDir();
  readonly archive: Archive = openArchive(this.folder, { flags: {}, env: {} });
  /** While it is set, uploads fail in this way. */
  outage: StoreError["problem"] | undefined;
  uploads = 0;
  /** The uploads of records, which a backup repeats if the first one is slow. */
  recordUploads = 0;
  /** Milliseconds by which the test has advanced the monotonic clock of its backups. */
  skippedMs = 0;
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
      if (/^quord-v1.(retention|owner)-/.test(args[0])) this.recordUploads++;
    };
  }

  get nowMs(): number {
    return performance.now() + this.skippedMs;
  }

  healthProblemOf({ status }: Runner): string | undefined {
    return status.healthProblemAt(this.nowMs);
  }

  /** Waits until the backup has all writes from before this call. */
  async complete({ status }: Runner): Promise<void> {
    // Two confirmations are needed, because the first may have been requested before this call.
    for (let confirmations = 0; confirmations < 2; confirmations++) {
      const sinceMs = this.nowMs;
      await until(() => status.completeMs > sinceMs);
    }
  }

  make(changes: Partial<RunnerOptions> = {}): Runner {
    return new Runner({
      endpoints: this.#endpoints,
      access: { dial, timeoutMs: 30_000 },
      archive: this.archive,
      isOnce: false,
      uploadIntervalMs: 10,
      snapshotIntervalMs: 3_600_000,
      retentionMs: Infinity,
      mayShorten: false,
      clocks: () => ({ nowMs: this.nowMs, wallMs: Date.now() }),
      tempDir: this.folder,
      logger: new Logger({ level: "fatal" }),
      ...changes,
    });
  }

  once(changes: Partial<RunnerOptions> = {}): Promise<void> {
    return this.make({ ...changes, isOnce: true }).run();
  }

  /** Resolves when the backup has seen a snapshot. It is stopped with the test. */
  async start(changes: Partial<RunnerOptions> = {}): Promise<Runner> {
    const backup = this.make(changes);
    const running = backup.run();
    this.#t.after(() => {
      this.outage = undefined;
      backup.stop();
      return running;
    });
    await Promise.race([running, until(() => backup.status.verdict.kind === "whole")]);
    return backup;
  }

  async timelines(): Promise<readonly Timeline[]> {
    return (await readCatalog(this.archive)).timelines;
  }

  /** Returns the entries after the first snapshot. Rejects if one is missing. */
  async entries({ snapshots, segments }: Timeline): Promise<Entry[]> {
    const entries: Entry[] = [];
    for await (const some of readEntries(this.archive, segments, snapshots[0]!.index)) {
      entries.push(...some);
    }
    return entries;
  }
}

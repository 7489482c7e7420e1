import assert from "node:assert/strict";
import { test } from "node:test";
import { textToBytes } from "../../../common/base/index.ts";
import { type Commit, Db } from "../../../storage/bolt/index.ts";
import { Store } from "../../../storage/mvcc/index.ts";
import { Quota, type State } from "../../../state/apply/index.ts";
import { Compactor } from "./compactor.ts";
import { Maintenance, type MaintenanceOptions } from "./maintenance.ts";
import { PageCommitter } from "./page-committer.ts";
import { MemberMetrics } from "../checks/metrics.ts";
import type { PageFilePort, TimePort } from "../ports.ts";
import { Slicer } from "../work/slices.ts";

const KEYS = 30_000;
const REVISIONS = 8000;

/** Time in which every turn is spent, and which goes on when somebody sleeps. */
class Turns implements TimePort {
  #now = 0;
  passed = 0;

  now(): number {
    return this.#now;
  }

  turnIsSpent(): boolean {
    return true;
  }

  async nextTurn(): Promise<void> {
    this.passed++;
  }

  soon(work: () => void): void {
    work();
  }

  async sleep(ms: number): Promise<void> {
    this.#now += ms;
  }
}

function newStore(): Store {
  const db = Db.create({ pageSize: 4096, source: { read: () => undefined } });
  return new Store({ key: db.bucket("key"), meta: db.bucket("meta") });
}

function newCompactor(
  store: Store,
  time: TimePort,
  wake = () => {},
  pages: Pick<PageCommitter, "compact"> = { compact: (slice) => ({ step: slice() }) },
): Compactor {
  return new Compactor({
    store,
    pages,
    slicer: Slicer.alone({ time, pageFile: {} as PageFilePort }),
    time,
    compactionPauseMs: 10,
    space: { isShort: false, isFileNearlyFull: false },
    metrics: new MemberMetrics(),
    wake,
    onDone: () => {},
  });
}

function put(store: Store, key: string): void {
  const txn = store.begin();
  txn.put(textToBytes(key), textToBytes("value"), 0n);
  txn.end();
}

test("whoever writes has a turn after each slice of a compaction, not only after each batch", async () => {
  const store = newStore();
  for (let i = 0; i < KEYS; i++) put(store, `key ${i}`);
  const time = new Turns();
  const compactor = newCompactor(store, time);
  assert.equal(store.compact(KEYS), undefined);
  for (let steps = 1; store.compactionsPending > 0; steps++) {
    await compactor.step(() => {});
    assert.ok(time.passed <= steps, "a step has one turn");
    put(store, `key ${steps}`);
    compactor.applied();
  }
  await compactor.finished(KEYS);
  assert.equal(store.keyCount, KEYS);
});

/** A timer that comes a little before its time, as those of an event loop may. */
class EarlyTimers extends Turns {
  override async sleep(ms: number): Promise<void> {
    await super.sleep(ms - 0.5);
  }
}

test("a compaction goes on by itself after each rest, though nobody writes", async () => {
  const store = newStore();
  for (let i = 0; i < KEYS; i++) put(store, `key ${i}`);
  const time = new EarlyTimers();
  let wake = () => {};
  const woken = () => new Promise<void>((resolve) => (wake = resolve));
  const compactor = newCompactor(store, time, () => wake());
  assert.equal(store.compact(KEYS), undefined);
  while (store.compactionsPending > 0) {
    const next = woken();
    while (compactor.isDue) await compactor.step(() => {});
    if (store.compactionsPending > 0) await next;
    assert.ok(compactor.isDue || store.compactionsPending === 0, "who is woken has work");
  }
  await compactor.finished(KEYS);
});

/** How long the rests of a compaction are together, with writes in between or without. */
async function restOf(options: { busy: boolean; awaited: boolean }): Promise<number> {
  const store = newStore();
  for (let i = 0; i < REVISIONS; i++) put(store, `key ${i % 100}`);
  const time = new Turns();
  const compactor = newCompactor(store, time);
  assert.equal(store.compact(REVISIONS), undefined);
  if (options.awaited) void compactor.finished(REVISIONS);
  for (let steps = 1; store.compactionsPending > 0; steps++) {
    if (options.busy) put(store, `key ${steps}`);
    compactor.applied();
    if (compactor.isDue) await compactor.step(() => {});
    else await Promise.resolve();
  }
  return time.now();
}

test("a compaction takes its time while others write, unless somebody waits for it", async () => {
  const quick = await restOf({ busy: false, awaited: false });
  assert.ok(quick > 0);
  assert.equal(await restOf({ busy: true, awaited: true }), quick);
  const calm = await restOf({ busy: true, awaited: false });
  assert.ok(calm > 4 * quick && calm <= 10 * quick, `${calm} ms, ${quick} ms when nobody writes`);
});

test("a write just before a compaction slows it down for a tenth of a second", async () => {
  const store = newStore();
  for (let i = 0; i < KEYS; i++) put(store, `key ${i}`);
  const time = new Turns();
  const compactor = newCompactor(store, time);
  put(store, "key");
  compactor.applied();
  store.compact(KEYS);
  while (store.compactionsPending > 0) await compactor.step(() => {});
  assert.equal(time.now(), 100);
  assert.ok(time.passed > 1, "later slices follow each other at once");
});

test("batches that take longer than the pause follow each other at once", async (t) => {
  const store = newStore();
  for (let i = 0; i < REVISIONS; i++) put(store, `key ${i % 100}`);
  const time = new Turns();
  let now = 0;
  t.mock.method(time, "now", () => (now += 10));
  const sleep = t.mock.method(time, "sleep");
  const compactor = newCompactor(store, time);
  assert.equal(store.compact(REVISIONS), undefined);
  while (compactor.isDue) await compactor.step(() => {});
  assert.deepEqual([store.compactionsPending, sleep.mock.callCount()], [0, 0]);
});

test("a compaction that goes on for long takes no more time than it must", async () => {
  const store = newStore();
  for (let i = 0; i < REVISIONS; i++) put(store, `key ${i % 100}`);
  const time = new Turns();
  const compactor = newCompactor(store, time);
  assert.equal(store.compact(REVISIONS), undefined);
  await compactor.step(() => {});
  await time.sleep(600_000);
  const rests = new Set<number>();
  for (let steps = 1; store.compactionsPending > 0; steps++) {
    put(store, `key ${steps}`);
    compactor.applied();
    const before = time.now();
    if (compactor.isDue) await compactor.step(() => {});
    else await Promise.resolve();
    rests.add(time.now() - before);
  }
  assert.deepEqual(rests, new Set([0, 10]));
});

for (const [clients, sliceMs, pauseMs] of [
  ["rest", 2, 0],
  ["rest", 40, 40],
  ["rest", 60_000, 100],
  ["write", 1, 10],
  ["write", 8, 40],
  ["write", 60_000, 100],
] as const) {
  test(`while clients ${clients}, a slice of ${sliceMs} ms is followed by a pause of ${pauseMs} ms`, async () => {
    const store = newStore();
    for (let i = 0; i < REVISIONS; i++) put(store, `key ${i % 100}`);
    const time = new Turns();
    const compact = <T>(slice: () => T): { step: T } => {
      void time.sleep(sliceMs);
      if (clients === "write") put(store, "key");
      compactor.applied();
      return { step: slice() };
    };
    const compactor = newCompactor(store, time, () => {}, { compact });
    store.compact(REVISIONS);
    await compactor.step(() => {});
    assert.equal(time.now() - sliceMs, pauseMs);
  });
}

for (const [lateMs, sliceMs, hasRoom, slices] of [
  [0, 1, true, 1],
  [4, 1, true, 1],
  [12, 1, true, 3],
  [1000, 1, true, 4],
  [50, 12, true, 1],
  [1000, 1, false, 1],
] as const) {
  const room = hasRoom ? "" : " before a full commit";
  test(`a step that is ${lateMs} ms late runs ${slices} slices of ${sliceMs} ms${room}`, async (t) => {
    const store = newStore();
    for (let i = 0; i < KEYS; i++) put(store, `key ${i}`);
    const time = new Turns();
    let count = 0;
    const compact = <T>(slice: () => T): { step: T; hasRoom: boolean } => {
      count++;
      void time.sleep(sliceMs);
      put(store, "key");
      compactor.applied();
      return { step: slice(), hasRoom };
    };
    const compactor = newCompactor(store, time, () => {}, { compact });
    store.compact(KEYS);
    await compactor.step(() => {});
    await time.sleep(lateMs);
    const sleep = t.mock.method(time, "sleep");
    await compactor.step(() => {});
    assert.equal(count - 1, slices);
    const pauseMs = Math.max(10, 5 * sliceMs);
    assert.deepEqual(sleep.mock.calls.at(-1)!.arguments, [pauseMs], "the pause of one slice");
  });
}

test("a slow slice is followed by its pause, also if it is not the first of a late step", async (t) => {
  const store = newStore();
  for (let i = 0; i < KEYS; i++) put(store, `key ${i}`);
  const time = new Turns();
  const slicesMs = [1, 1, 50];
  const compact = <T>(slice: () => T): { step: T; hasRoom: boolean } => {
    void time.sleep(slicesMs.shift()!);
    return { step: slice(), hasRoom: true };
  };
  const compactor = newCompactor(store, time, () => {}, { compact });
  store.compact(KEYS);
  await compactor.step(() => {});
  await time.sleep(10);
  const sleep = t.mock.method(time, "sleep");
  await compactor.step(() => {});
  const sleptMs = sleep.mock.calls.map((call) => call.arguments[0]);
  assert.deepEqual(sleptMs, [1, 50, 50], "two slices and the pause");
});

/** A store with a page committer, whose writes end only when the test says so. */
function onSlowDisk(compactionBatch = 1000) {
  const file = new Map<number, Uint8Array>();
  const db = Db.create({ pageSize: 4096, source: { read: (page) => file.get(page) } });
  const buckets = { key: db.bucket("key"), meta: db.bucket("meta") };
  const store = new Store({ ...buckets, compactionBatch });
  const time = new Turns();
  const disk = { commitBytes: [] as number[], endWrite: (): void => {} };
  const write = ({ pages }: Commit): Promise<void> => {
    for (const { page, bytes } of pages) file.set(page, Uint8Array.from(bytes));
    disk.commitBytes.push(pages.reduce((sum, { bytes }) => sum + bytes.length, 0));
    return new Promise((resolve) => (disk.endWrite = resolve));
  };
  const pageFile = { write, shrink: async () => false } as unknown as PageFilePort;
  const members = { allKnown: () => [], removedIds: () => [] };
  const applied = { appliedIndex: 1, storedIndex: 1, times: { ages: {} } };
  const quota = new Quota(db, 0);
  const state = { ...applied, members, quota, beforeCommit: () => {} } as unknown as State;
  const pages = new PageCommitter({
    db,
    state,
    pageFile,
    space: { isNearQuota: () => false, isTight: false },
    logged: async () => {},
    slicer: Slicer.alone({ time, pageFile }),
    batchOperationsMax: 10_000,
    metrics: new MemberMetrics(),
    time,
    stopProcess: (error) => assert.ifError(error),
  });
  const beginCommit = (): Promise<void> => (pages.requestCommit(), pages.maybeCommit(() => {}));
  return {
    db,
    store,
    state,
    pages,
    disk,
    beginCommit,
    compactor: newCompactor(store, time, () => {}, pages),
  };
}

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

for (const batchRecords of [1000, 20]) {
  test(`a compaction in batches of ${batchRecords} waits for a slow disk, so that its commits stay small`, async () => {
    const { store, pages, disk, compactor, beginCommit } = onSlowDisk(batchRecords);
    // Every fourth record is overwritten, so the compaction changes each leaf.
    for (let i = 0; i < 12_000; i++) {
      const txn = store.begin();
      txn.put(textToBytes(i % 4 === 0 ? "hot" : `key ${i}`), new Uint8Array(4096), 0n);
      txn.end();
    }
    await beginCommit();
    disk.endWrite();
    await pages.written();
    disk.commitBytes.length = 0;

    store.compact(store.currentRevision);
    while (store.compactionsPending > 0) {
      await pages.maybeCommit(() => {});
      if (compactor.isDue) await compactor.step(() => {});
      await turn();
      // The disk is so slow that a write ends only when the compaction waits for it.
      if (!compactor.isDue) disk.endWrite();
    }
    assert.ok(disk.commitBytes.length >= 3, `${disk.commitBytes}`);
    assert.ok(Math.max(...disk.commitBytes) < 16 * 2 ** 20, `${disk.commitBytes}`);
  });
}

for (const [what, clientsMib, compactionMib] of [
  ["4 MiB while clients write nothing", 0, 4],
  ["seven times what clients write", 2, 14],
  ["half of the bytes at which entries wait, at most", 45, 64],
] as const) {
  test(`a compaction's part of each commit is ${what}`, async () => {
    const { db, pages, disk, beginCommit } = onSlowDisk();
    let count = 0;
    const putMib = () => db.bucket("key").put(Uint8Array.of(count++), new Uint8Array(2 ** 20));
    db.bucket("meta").put(Uint8Array.of(1), Uint8Array.of(1));
    await beginCommit();
    // The compaction is faster than the clients, so it pauses before they have written anything.
    const fillCommit = async (): Promise<number> => {
      let slices = 1;
      while (slices < 100 && pages.compact(putMib).write === undefined) slices++;
      for (let i = 0; i < clientsMib; i++) putMib();
      disk.endWrite();
      await pages.written();
      await beginCommit();
      return slices;
    };
    await fillCommit();
    const slices = await fillCommit();
    assert.ok(Math.abs(slices - compactionMib) <= 1, `${slices} slices`);
  });
}

test("a compaction of small records pauses before entries have to wait for the disk", async () => {
  const { db, pages, beginCommit } = onSlowDisk();
  const bucket = db.bucket("key");
  let count = 0;
  const put100 = (): void => {
    for (let i = 0; i < 100; i++) bucket.put(textToBytes(`${count++}`), new Uint8Array(150));
  };
  bucket.put(Uint8Array.of(0), new Uint8Array(2 * 2 ** 20));
  await beginCommit();
  while (count < 100_000 && pages.compact(put100).write === undefined);
  assert.ok(count < 40_000, `${count} operations`);
});

test("a physical compaction is answered only when its last removals are on the disk", async () => {
  const { store, state, pages, disk, compactor, beginCommit } = onSlowDisk();
  for (let i = 0; i < 3; i++) put(store, "key");
  store.compact(store.currentRevision);
  await beginCommit();
  disk.endWrite();
  await pages.written();
  const idle = { applier: { wake: () => {} }, time: { sleep: turn }, isStopped: () => false };
  const options = { ...idle, state, pages, compactor } as unknown as MaintenanceOptions;
  let isAnswered = false;
  const answer = new Maintenance(options).compacted(store.currentRevision);
  void answer.then(() => (isAnswered = true));
  while (compactor.isDue) await compactor.step(() => {});
  await beginCommit();
  await turn();
  assert.equal(isAnswered, false);
  disk.endWrite();
  await answer;
});

test("a compaction rests while an older read hangs, and ends after it", async () => {
  const store = newStore();
  for (let i = 0; i < KEYS; i++) put(store, `key ${i}`);
  const read = store.hashKv(0);
  assert.equal(read.next().done, false);
  const time = new Turns();
  const compactor = newCompactor(store, time);
  assert.equal(store.compact(KEYS), undefined);
  await compactor.step(() => {});
  await time.sleep(5000);
  await compactor.step(() => {});
  assert.ok(time.now() > 5000, "it has rested");
  Array.from(read);
  while (store.compactionsPending > 0) await compactor.step(() => {});
  await compactor.finished(KEYS);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { StoreError } from "../object-store/index.ts";
import { readCatalog } from "./catalog.ts";
import { absencesOf } from "./plans/losses.ts";
import type { RetentionOptions } from "./plans/retention-record.ts";
import { Retention } from "./pruning.ts";
import { writeRecord } from "./records.ts";
import { RunWriter } from "./run-writer.ts";
import { CLUSTER, chunksOf, entriesOf, inMemory, SETTINGS } from "./testkit.ts";

const HOUR_MS = 3600 * 1000;

/** A destination that gets an entry and a snapshot at each hour that `write` is given. */
function setUp() {
  const archive = inMemory();
  let [writer, index, revision] = [new RunWriter(archive, CLUSTER), 10, 10];
  const hourOf = new Map<string, number>();
  const catalog = () => readCatalog(archive);
  return {
    archive,
    catalog,
    /** `storedAt` is the hour on the store's clock; without it the store has no dates. */
    async write(hours: readonly number[], storedAt?: (hour: number) => number) {
      for (const hour of hours) {
        const at = { index: ++index, revision: ++revision, timeMs: hour * HOUR_MS };
        const times = { revision, earliestMs: at.timeMs, latestMs: at.timeMs };
        const segment = await writer.putSegment(entriesOf(index, index), times);
        const facts = { ...at, settings: SETTINGS };
        const snapshot = await writer.putSnapshot(chunksOf(Buffer.of(1)), facts);
        hourOf.set(snapshot.name, hour);
        for (const { name } of storedAt ? [segment, snapshot] : []) {
          archive.store.dates.set(name, storedAt!(hour) * HOUR_MS);
        }
      }
    },
    beginTimeline(at: { readonly index: number; readonly revision: number }): string {
      ({ index, revision } = at);
      return (writer = new RunWriter(archive, CLUSTER)).run.id;
    },
    continueRun(): void {
      writer = new RunWriter(archive, CLUSTER, { run: writer.run, index });
    },
    /** The hours of the snapshots that are left. */
    left: () => [...hourOf].filter(([name]) => archive.store.objects.has(name)).map(([, h]) => h),
    process(hours: number | undefined, options: Partial<RetentionOptions> = {}) {
      const keepMs = hours && hours * HOUR_MS;
      const retention = new Retention({ keepMs, mayShorten: false, isOnce: true, ...options });
      const now = (hour: number, steady = hour) => {
        return { wallMs: hour * HOUR_MS, steadyMs: steady * HOUR_MS };
      };
      return {
        start: async (hour: number) => retention.remember(archive, await catalog(), now(hour)),
        prune: async (hour: number, more: { steady?: number; timeline?: string } = {}) =>
          retention.prune(archive, await catalog(), now(hour, more.steady), more.timeline),
      };
    },
    async losses(hour: number): Promise<string[]> {
      const all = await catalog();
      const absences = all.timelines.flatMap((one) => absencesOf(all, one, hour * HOUR_MS));
      return absences.filter(({ isLoss }) => isLoss).map(({ text }) => text);
    },
  };
}

const range = (first: number, last: number, step = 1): number[] =>
  Array.from({ length: (last - first) / step + 1 }, (_, i) => first + i * step);

test("a destination remembers its retention, also forever, until it is shortened on purpose", async () => {
  for (const hours of [720, Infinity]) {
    const { write, process, left } = setUp();
    await process(hours).start(0);
    await write(range(10, 200, 10));
    // A job without a retention flag expects the default, and must be warned that nothing is
    // deleted.
    const { warning } = await process(undefined).prune(200);
    if (hours === Infinity) assert.match(warning!, /forever.*--retention 0.*--shorten-retention/);
    else assert.equal(warning, undefined);
    assert.equal((await process(hours).prune(200)).warning, undefined);
    assert.match((await process(20).prune(200)).warning!, /keeps its .* --shorten-retention/);
    assert.equal(left().length, 20);
    await process(20, { mayShorten: true }).prune(200);
    assert.deepEqual(left(), [170, 180, 190, 200]);
    assert.equal((await process(undefined).start(200)).keepMs, 20 * HOUR_MS);
  }
});

test("any process lengthens the retention, and the flag for shortening counts once", async () => {
  const { process } = setUp();
  assert.equal((await process(undefined).start(0)).keepMs, 72 * HOUR_MS);
  const service = process(20, { mayShorten: true });
  await service.start(1);
  await process(30).start(2);
  assert.equal((await service.prune(3)).keepMs, 30 * HOUR_MS);
});

test("a destination that loses its record gets it back from the running process", async () => {
  const { archive, process, catalog } = setUp();
  await process(720).start(0);
  const service = process(20);
  await service.start(1);
  archive.store.objects.clear();
  await service.prune(2);
  assert.equal((await catalog()).retention!.keepMs, 720 * HOUR_MS);
});

test("without a record, a run by hand deletes nothing, nor does a much shorter retention", async () => {
  const { write, process, left, catalog } = setUp();
  await write(range(10, 120, 10));
  assert.match((await process(undefined).prune(120)).warning!, /no record .* with --retention/);
  assert.match((await process(20).prune(120)).warning!, /longer than 20h0m0s/);
  assert.deepEqual([left().length, (await catalog()).retention], [12, undefined]);
  await process(undefined, { isOnce: false }).prune(120);
  assert.deepEqual([left()[0], (await catalog()).retention!.keepMs], [30, 72 * HOUR_MS]);
});

test("runs from cron that have kept the default go on deleting, without a flag", async () => {
  for (const daysBefore of [1, 5]) {
    const { write, continueRun, process, left } = setUp();
    for (const day of range(1, 20)) {
      const cron = process(undefined);
      if (day > daysBefore) await cron.start(24 * day);
      continueRun();
      await write([24 * day]);
      if (day > daysBefore) await cron.prune(24 * day);
    }
    assert.deepEqual(left(), range(24 * 16, 24 * 20, 24));
  }
});

test("a run by hand does not take a young service for one that keeps the default", async () => {
  const { write, process, catalog } = setUp();
  await write(range(24, 120, 24));
  assert.match((await process(undefined).prune(120)).warning!, /no record/);
  assert.equal((await catalog()).retention, undefined);
});

test("one jump of the only clock deletes nothing recent, and retention goes on after it", async () => {
  const { write, process, left } = setUp();
  await process(5).start(0);
  await write([...range(1, 8), 1000]);
  await process(5).prune(1000);
  assert.deepEqual(left(), [...range(3, 8), 1000]);
  await write(range(1001, 1007));
  await process(5).prune(1007);
  assert.deepEqual(left(), range(1001, 1007));
});

test("against several jumps, the store's dates are enough, and so is the steady clock", async () => {
  const hours = [1, 2, 3, 1000, 2000, 3000];
  const dated = setUp();
  await dated.process(5).start(0);
  await dated.write(hours, (hour) => Math.min(hour, 4));
  await dated.process(5).prune(3000);
  assert.deepEqual(dated.left(), hours);

  const { write, process, left } = setUp();
  const service = process(5);
  await service.start(0);
  await write(hours);
  await service.prune(3000, { steady: 4 });
  assert.deepEqual(left(), hours);
  await write(range(3001, 3007));
  await service.prune(3001, { steady: 5 });
  await service.prune(3007, { steady: 11 });
  assert.deepEqual(left(), range(3001, 3007));
});

test("a store whose clock jumps ahead deletes nothing by that", async () => {
  const { write, process, left } = setUp();
  await write(range(1, 4), (hour) => hour * 1000);
  await process(5).prune(4);
  assert.deepEqual(left(), range(1, 4));
});

test("a timeline stays while the one after it began empty, or lacks objects", async () => {
  for (const successor of ["restored", "empty", "broken"]) {
    const { archive, write, beginTimeline, process, left, catalog } = setUp();
    await process(2).start(0);
    await write([1, 2]);
    beginTimeline({ index: 3, revision: successor === "empty" ? 0 : 2e9 });
    await write(range(3, 8));
    const { snapshots, segments } = (await catalog()).timelines.at(-1)!;
    const lost = successor === "broken" ? [...snapshots.slice(-2), segments.at(-2)!] : [];
    await archive.store.delete(lost.map(({ name }) => name));
    await process(2).prune(8);
    assert.equal(left().includes(2), successor !== "restored", successor);
  }
});

test("the timeline that a process writes stays, although its times are the oldest", async () => {
  const { write, beginTimeline, process, left } = setUp();
  await process(2).start(0);
  beginTimeline({ index: 3, revision: 2e9 });
  await write(range(101, 108));
  const timeline = beginTimeline({ index: 3, revision: 4e9 });
  await write([1]);
  await process(2).prune(108, { timeline });
  assert.deepEqual(left(), [105, 106, 107, 108, 1]);
});

test("an object that the store will not delete stops nothing, and is no loss", async () => {
  const { archive, write, process, left, catalog, losses } = setUp();
  await process(2).start(0);
  await write(range(1, 8));
  const held = (await catalog()).timelines[0]!.snapshots[0]!.name;
  const remove = archive.store.delete.bind(archive.store);
  archive.store.delete = async (names) => {
    await remove(names.filter((name) => name !== held));
    if (names.includes(held)) throw new StoreError("refused", "locked");
  };
  assert.equal((await process(2).prune(8)).refusal?.message, "locked");
  assert.deepEqual([left(), (await catalog()).timelines[0]!.segments.length], [[1, 5, 6, 7, 8], 4]);
  assert.deepEqual(await losses(8), []);
});

test("no step of retention looks like a loss, but a snapshot that a bucket's rule took does", async () => {
  const { archive, write, beginTimeline, process, catalog, losses } = setUp();
  await process(2).start(0);
  await write([1, 2]);
  beginTimeline({ index: 3, revision: 2e9 });
  await write(range(3, 8));
  const remove = archive.store.delete.bind(archive.store);
  archive.store.delete = async (names) => {
    for (const name of names) {
      await remove([name]);
      assert.deepEqual(await losses(8), []);
    }
  };
  assert.equal((await process(2).prune(8)).deleted.length, 8);
  await remove((await catalog()).timelines[0]!.snapshots.slice(0, 3).map(({ name }) => name));
  assert.match((await losses(8)).join(), /the snapshot before .* is missing/);
});

test("of the records of restores, the hundred with the highest revisions stay", async () => {
  const { archive, process, catalog } = setUp();
  for (const revision of range(1, 102)) {
    await writeRecord(archive, { kind: "restore", revision, founding: 1n, member: 1n });
  }
  await process(2).prune(1);
  const restores = (await catalog()).records.filter((record) => record.kind === "restore");
  assert.deepEqual(
    restores.map(({ revision }) => revision).toSorted((a, b) => a - b),
    range(3, 102),
  );
});

test("a full destination without a record gets it when there is space again", async () => {
  const { archive, write, process, left, catalog } = setUp();
  await write(range(1, 6));
  const { store } = archive;
  const [put, objectsMax] = [store.put.bind(store), store.objects.size];
  store.put = async (...args) => {
    if (store.objects.size >= objectsMax) throw new StoreError("full", "full");
    await put(...args);
  };
  await process(2).prune(6);
  assert.deepEqual([left(), (await catalog()).retention?.keepMs], [range(3, 6), 2 * HOUR_MS]);
});

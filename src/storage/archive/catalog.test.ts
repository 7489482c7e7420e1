import assert from "node:assert/strict";
import { test } from "node:test";
import { StoreError } from "../object-store/index.ts";
import type { Archive } from "./archive.ts";
import { readCatalog } from "./catalog.ts";
import { readLogTail } from "./entries.ts";
import { keyOf } from "./keys.ts";
import { segmentName } from "./names.ts";
import type { Target } from "./plans/restore-plan.ts";
import { RunWriter } from "./run-writer.ts";
import {
  chunksOf,
  CLUSTER,
  entriesOf,
  inMemory,
  KEY,
  prune,
  restored,
  ship,
  snap,
} from "./testkit.ts";

const revision = (number: number): Target => ({ kind: "revision", revision: number });
const second = (number: number): Target => ({ kind: "time", timeMs: number * 1000 });

/** A timeline with a snapshot at 1, and the entries 2 and 3. */
async function begun() {
  const archive = inMemory();
  const writer = new RunWriter(archive, CLUSTER);
  const [snapshot, segment] = [await snap(writer, 1), await ship(writer, 2, 3)];
  return { archive, writer, snapshot, segment };
}

async function continued(archive: Archive): Promise<RunWriter> {
  const tail = await readLogTail(archive, (await readCatalog(archive)).timelines.at(-1)!);
  return new RunWriter(archive, CLUSTER, tail);
}

test("a restore begins at the newest snapshot before its target", async () => {
  const { archive, writer } = await begun();
  await ship(writer, 4, 6);
  await snap(writer, 5);
  await ship(writer, 7, 8);
  assert.equal(await restored(archive), "state5 a6 a7 a8");
  assert.equal(await restored(archive, revision(4)), "state1 a2 a3 a4 a5 a6");
  assert.equal(await restored(archive, second(3.5)), "state1 a2 a3");
  assert.equal(await restored(archive, second(99)), "state5 a6 a7 a8");
  await assert.rejects(restored(archive, revision(9)), /revision 9.*\n.*revisions 1 to 8/);
  await assert.rejects(restored(archive, second(0)), { problem: "uncovered" });
  await assert.rejects(restored(archive, second(2), "none"), /has no timeline none/);
  await assert.rejects(restored(inMemory()), /has no backups/);
});

test("two processes at once ship one timeline, whose entries come once (gardener#1043)", async () => {
  const { archive, writer } = await begun();
  const other = await continued(archive);
  await Promise.all([ship(writer, 4, 6), ship(other, 4, 5)]);
  await ship(other, 6, 8);
  assert.equal(await restored(archive), "state1 a2 a3 a4 a5 a6 a7 a8");
});

test("two clusters that go on from one entry are never mixed (pgbackrest#420)", async () => {
  const { archive, writer } = await begun();
  const clone = await continued(archive);
  await ship(writer, 4, 5);
  await ship(clone, 4, 6, "b");
  await assert.rejects(restored(archive, revision(5)), /2 timelines have revision 5/);
  await assert.rejects(restored(archive), { problem: "ambiguous" });
  assert.equal(await restored(archive, second(3)), "state1 a2 a3");
  assert.equal(await restored(archive, revision(5), writer.run.id), "state1 a2 a3 a4 a5");
  assert.equal(await restored(archive, revision(5), clone.run.id), "state1 a2 a3 b4 b5 b6");
});

test("a restored cluster has a timeline of its own, with lower numbers (litestream#781)", async () => {
  const { archive, writer } = await begun();
  await ship(writer, 4, 9);
  const again = new RunWriter(archive, CLUSTER);
  await again.putSegment(entriesOf(2, 2, "b"), { revision: 4, earliestMs: 21e3, latestMs: 21e3 });
  await assert.rejects(restored(archive), /the snapshot before .* is missing/);
  const file = (async function* () {
    yield Buffer.from("again");
  })();
  await again.putSnapshot(file, { index: 1, revision: 3, timeMs: 20e3, settings: undefined });
  assert.equal(await restored(archive), "again b2");
  assert.match(await restored(archive, second(5)), /^state1 a2/);
  await assert.rejects(restored(archive, second(15)), { problem: "uncovered" });
  await assert.rejects(restored(archive, revision(4)), { problem: "ambiguous" });
});

test("a gap of the backup differs from an object that is gone (foundationdb#1740)", async () => {
  const { archive, writer } = await begun();
  await snap(writer, 10);
  const [lost, next] = [await ship(writer, 11, 12), await ship(writer, 13, 14)];
  await assert.rejects(restored(archive, second(7)), /entries 4 to 10 were never shipped/);
  archive.store.objects.delete(lost.name);
  await assert.rejects(restored(archive), {
    problem: "missing",
    message: new RegExp(`entries 11 to 12 is missing before ${next.name}`),
  });
  assert.equal(await restored(archive, revision(10)), "state10");
  // The next run must not add to a log that no replay can get to.
  assert.equal((await continued(archive)).run.parent, undefined);
});

test("a missing object before a later snapshot costs only the time between them", async () => {
  const { archive, writer, segment } = await begun();
  await ship(writer, 4, 6);
  await snap(writer, 5);
  archive.store.objects.delete(segment.name);
  assert.equal(await restored(archive), "state5 a6");
  await assert.rejects(restored(archive, revision(4)), { problem: "missing" });
});

test("with snapshots only, a time gives the last snapshot before it", async () => {
  const archive = inMemory();
  for (const index of [1, 5, 9]) await snap(new RunWriter(archive, CLUSTER), index);
  assert.equal(await restored(archive, second(7)), "state5");
  assert.equal(await restored(archive), "state9");
  await assert.rejects(restored(archive, revision(7)), { problem: "uncovered" });
});

test("a run continues after the last entry, if the member has the last request too", async () => {
  const { archive, writer } = await begun();
  const empty = { term: 3, index: 4, type: 0, data: new Uint8Array() };
  await writer.putSegment([empty], { revision: 3, earliestMs: 4000, latestMs: 4000 });
  assert.deepEqual((await continued(archive)).run.parent, { id: writer.run.id, index: 4 });
  const tail = await readLogTail(archive, (await readCatalog(archive)).timelines[0]!);
  assert.deepEqual(
    tail!.entries.map(({ index }) => index),
    [3, 4],
  );
});

const FUTURE_MS = 2 * Date.now();

test("a clock that was ahead for a while does not keep a timeline the newest", async () => {
  const { archive, writer } = await begun();
  await writer.putSegment(entriesOf(4, 4), { revision: 4, earliestMs: 4000, latestMs: FUTURE_MS });
  await ship(writer, 5, 6);
  const later = new RunWriter(archive, CLUSTER);
  await snap(later, 20);
  assert.equal((await readCatalog(archive)).timelines.at(-1)!.id, later.run.id);
});

test("a snapshot with a time in the future does not pass for the latest state", async () => {
  const archive = inMemory();
  const facts = { index: 1, revision: 1, timeMs: FUTURE_MS, settings: undefined };
  await new RunWriter(archive, CLUSTER).putSnapshot(chunksOf(Buffer.from("old")), facts);
  assert.equal(await restored(archive), "old");
  await snap(new RunWriter(archive, CLUSTER), 9);
  await assert.rejects(restored(archive), { problem: "ambiguous" });
});

test("a second cluster is named, and can be left out", async () => {
  const { archive } = await begun();
  await assert.rejects(readCatalog(archive, { writer: 0xeen }), /cluster c1, but this is .* ee/);
  await snap(new RunWriter(archive, 0xeen), 7);
  await assert.rejects(readCatalog(archive), /2 clusters \(c1, ee\)/);
  assert.equal((await readCatalog(archive, { only: 0xeen })).timelines[0]!.lastIndex, 7);
});

test("other files are left alone, and a later version is refused", async () => {
  const { archive, snapshot } = await begun();
  const others = ["notes.txt", `${snapshot.name}.bak`, `eu/${snapshot.name}`];
  for (const name of others) archive.store.objects.set(name, Buffer.of(1));
  await prune(archive, { keepMs: 0, nowMs: 1e12 });
  assert.equal(archive.store.objects.size, 6, "with the record of the retention");
  archive.store.objects.set("quord-v2/anything", Buffer.of(1));
  await assert.rejects(readCatalog(archive), /format version 2/);
});

test("the catalog of 10,000 objects reads none of them (litestream#234)", async () => {
  const { archive, writer, segment } = await begun();
  const content = new Uint8Array(1);
  for (let index = 4; index < 10_002; index++) {
    const at = { ...segment, firstIndex: index, lastIndex: index, isStart: false };
    archive.store.objects.set(segmentName(writer.run, at), content);
  }
  const [timeline] = (await readCatalog(archive)).timelines;
  assert.deepEqual([timeline!.spans[0]!.lastIndex, archive.store.gets], [10_001, 0]);
});

test("a restore goes around a snapshot that is damaged, gone, unreadable or locked", async () => {
  const archive = inMemory(KEY);
  const writer = new RunWriter(archive, CLUSTER);
  await snap(writer, 1);
  await ship(writer, 2, 3);
  const other = { ...archive, keys: [keyOf(new Uint8Array(32))] };
  await snap(new RunWriter(other, CLUSTER, { run: writer.run, index: 3 }), 3);
  await ship(writer, 4, 4);
  const { name } = await snap(writer, 4);
  assert.equal(await restored(archive), "state4");
  archive.store.objects.set(name, Buffer.of(1));
  assert.equal(await restored(archive), "state1 a2 a3 a4");
  const get = archive.store.get.bind(archive.store);
  for (const problem of ["missing", "refused", "unavailable"] as const) {
    archive.store.get = async function* (asked) {
      if (asked === name) throw new StoreError(problem, problem);
      yield* get(asked);
    };
    assert.equal(await restored(archive), "state1 a2 a3 a4");
  }
});

test("a segment of another run serves for a damaged one, but an earlier end never", async () => {
  const { archive, writer } = await begun();
  const other = await continued(archive);
  const [lost, last] = [await ship(writer, 4, 6), await ship(writer, 7, 7)];
  await ship(other, 4, 4);
  await ship(other, 5, 6);
  archive.store.objects.set(lost.name, Buffer.of(1));
  assert.equal(await restored(archive), "state1 a2 a3 a4 a5 a6 a7");
  archive.store.objects.set(last.name, Buffer.of(1));
  await assert.rejects(restored(archive), { problem: "damaged" });
  const get = archive.store.get.bind(archive.store);
  archive.store.get = (name) => (
    archive.store.objects.delete(name === last.name ? name : ""), get(name)
  );
  await assert.rejects(restored(archive), /is missing; it was there when this command began/);
});

test("a fork is found although the last segments that overlap are damaged", async () => {
  const { archive, writer } = await begun();
  const clone = await continued(archive);
  for (const index of [4, 5]) await ship(clone, index, index, "b");
  await ship(writer, 4, 4);
  archive.store.objects.set((await ship(writer, 5, 5)).name, Buffer.of(1));
  await assert.rejects(restored(archive), { problem: "ambiguous" });
});

const snapAt = (writer: RunWriter, [index, revision, seconds]: [number, number, number]) => {
  const facts = { index, revision, timeMs: seconds * 1000, settings: undefined };
  return writer.putSnapshot(chunksOf(Buffer.from(`state${index}`)), facts);
};

test("a snapshot from a clock that is behind does not pass for an earlier moment", async () => {
  const { archive, writer } = await begun();
  await ship(writer, 4, 6);
  await snapAt(writer, [6, 6, 0]);
  assert.equal(await restored(archive, second(2.5)), "state1 a2 a3");
  assert.equal(await restored(archive, second(5.5)), "state1 a2 a3 a4 a5 a6");
  await assert.rejects(restored(archive, second(0.5)), { problem: "uncovered" });
});

test("among snapshots alone, a time that a clock went back over is refused", async () => {
  const archive = inMemory();
  const writer = new RunWriter(archive, CLUSTER);
  for (const index of [10, 20, 40]) await snap(writer, index);
  await snapAt(writer, [30, 30, 5]);
  await assert.rejects(restored(archive, second(15)), /it may be revision 10 or revision 30/);
  await assert.rejects(restored(archive, second(7)), /from before the backup or revision 30/);
  assert.equal(await restored(archive, second(25)), "state30");
});

test("the snapshots of etcd keep their times when a timeline with a log follows", async () => {
  const archive = inMemory();
  for (const index of [1, 5]) await snap(new RunWriter(archive, CLUSTER), index);
  const writer = new RunWriter(archive, CLUSTER);
  await snap(writer, 9);
  await ship(writer, 10, 11);
  assert.equal(await restored(archive, second(7)), "state5");
});

test("after a lost disk, the latest state is asked for until a restore has followed", async () => {
  const { archive, writer } = await begun();
  await ship(writer, 4, 50);
  const { id } = writer.run;
  // The second new cluster had taken writes before the backup saw it.
  for (const at of [[4, 1, 60] as const, [30, 27, 70] as const]) {
    await snapAt(new RunWriter(archive, CLUSTER), [...at]);
    const both = new RegExp(`began empty after the timeline ${id}.*--timeline.*1 to 50`, "s");
    await assert.rejects(restored(archive), both);
    await assert.rejects(restored(archive, second(99)), both);
  }
  assert.match(await restored(archive, { kind: "latest" }, id), / a50$/);
  await snapAt(new RunWriter(archive, CLUSTER), [3, 2e9, 80]);
  assert.equal(await restored(archive), "state3");
});

test("the store's dates show a timeline whose clock was behind, and no copy (spilo#652)", async () => {
  const archive = inMemory();
  const before = await snapAt(new RunWriter(archive, CLUSTER), [9, 2e9, 50]);
  const after = await snapAt(new RunWriter(archive, CLUSTER), [3, 4e9, 60]);
  archive.store.dates.set(after.name, 100).set(before.name, 200);
  assert.equal(await restored(archive), "state3");
  const behind = await snapAt(new RunWriter(archive, CLUSTER), [4, 6e9, 10]);
  archive.store.dates.set(behind.name, 300);
  await assert.rejects(restored(archive), /was stored last, perhaps by a wrong clock/);
});

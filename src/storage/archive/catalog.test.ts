import assert from "node:assert/strict";
import { test } from "node:test";
import type { Archive } from "./archive.ts";
import { readCatalog } from "./catalog.ts";
import { readTip } from "./entries.ts";
import { segmentName } from "./names.ts";
import type { Target } from "./plans/restore-plan.ts";
import { RunWriter } from "./run-writer.ts";
import { chunksOf, CLUSTER, entriesOf, inMemory, prune, restored, ship, snap } from "./testkit.ts";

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
  const tip = await readTip(archive, (await readCatalog(archive)).timelines.at(-1)!);
  return new RunWriter(archive, CLUSTER, tip);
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

test("a run continues behind the last entry, if the member has the last request too", async () => {
  const { archive, writer } = await begun();
  const empty = { term: 3, index: 4, type: 0, data: new Uint8Array() };
  await writer.putSegment([empty], { revision: 3, earliestMs: 4000, latestMs: 4000 });
  assert.deepEqual((await continued(archive)).run.parent, { id: writer.run.id, index: 4 });
  const tip = await readTip(archive, (await readCatalog(archive)).timelines[0]!);
  assert.deepEqual(
    tip!.entries.map(({ index }) => index),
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

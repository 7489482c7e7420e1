import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { Arena } from "../../../common/base/index.ts";
import { api, encodeMessage, withStamp } from "../../../wire/proto/index.ts";
import { StoreError } from "../../../storage/archive/index.ts";
import type { StoreEffect } from "./events.ts";
import { HOUR, MINUTE, Fixture, SECOND } from "./testkit.ts";

test("the backup of etcd follows the log within 10 s after the move to quord", () => {
  const fixture = new Fixture(["etcd", "etcd"]);
  fixture.pass(HOUR);
  assert.deepEqual([fixture.backup.status.mode, fixture.snapshots.length], ["snapshots", 1]);
  fixture.members[1] = "quord";
  fixture.pass(10 * SECOND);
  fixture.write();
  fixture.pass(2 * SECOND);
  const { mode, revision, gaps } = fixture.backup.status;
  assert.deepEqual([mode, revision, gaps], ["following", 2, 0]);
});

test("a snapshot of etcd with the same index and a higher revision begins a timeline", () => {
  const fixture = new Fixture(["etcd"]);
  fixture.pass(HOUR);
  fixture.write();
  fixture.pass(6 * HOUR);
  fixture.bump = 1_000_000;
  fixture.pass(6 * HOUR);
  const timelines = fixture.snapshots.map(({ run }) => run.timeline);
  assert.deepEqual(timelines, ["run 1", "run 1", "run 2"]);
});

test("after the move back to etcd, a snapshot is taken at once, and then at the interval", () => {
  const fixture = new Fixture(["quord"]);
  fixture.pass(MINUTE, { isBusy: true });
  fixture.members[0] = "etcd";
  fixture.write();
  fixture.pass(5 * SECOND);
  assert.equal(fixture.snapshots.at(-1)!.revision, fixture.log.length);
  fixture.write();
  fixture.pass(6 * HOUR - MINUTE);
  assert.deepEqual([fixture.healthProblem, fixture.snapshots.length], [undefined, 2]);
  fixture.pass(MINUTE);
  assert.equal(fixture.snapshots.length, 3);
  fixture.members[0] = "quord";
  fixture.pass(12 * SECOND);
  const timelines = fixture.snapshots.map(({ run }) => run.timeline);
  assert.deepEqual(timelines, ["run 1", "run 2", "run 2", "run 3"], "run 1 may have expired");
});

test("a short restart of the one quord in a mixed cluster costs no snapshot", () => {
  const fixture = new Fixture(["etcd", "quord", "etcd"]);
  fixture.pass(MINUTE, { isBusy: true });
  fixture.members[1] = "down";
  fixture.pass(10 * SECOND);
  fixture.members[1] = "quord";
  fixture.pass(2 * SECOND, { isBusy: true });
  assert.deepEqual([fixture.backup.status.mode, fixture.snapshots.length], ["following", 1]);
});

test("while that quord stays away, etcd gives a snapshot; then the old timeline is the newest", () => {
  const fixture = new Fixture(["etcd", "quord", "etcd"]);
  fixture.pass(MINUTE, { isBusy: true });
  fixture.members[1] = "down";
  fixture.write();
  fixture.pass(2 * MINUTE);
  assert.equal(fixture.snapshots.at(-1)!.revision, fixture.log.length);
  assert.match(fixture.healthProblem!, /^the backup is 1m\d+s old; 1: down$/);
  assert.equal(fixture.sparedTimeline, "run 1");
  fixture.members[1] = "quord";
  fixture.pass(12 * SECOND);
  const timelines = fixture.snapshots.map(({ run }) => run.timeline);
  assert.deepEqual([timelines, fixture.healthProblem], [["run 1", "run 2", "run 1"], undefined]);
});

for (const member of ["quord", "etcd"] as const) {
  test(`a new key gets one snapshot of an idle ${member}, with a later time`, () => {
    const fixture = new Fixture([member]);
    fixture.pass(MINUTE);
    fixture.wallMs -= HOUR;
    fixture.changeKey("new");
    fixture.pass(HOUR);
    const [first, second, ...more] = fixture.snapshots.filter((one) => one.kind === "snapshot");
    assert.deepEqual([second!.run.keyId, second!.timeMs > first!.timeMs, more], ["new", true, []]);
  });
}

/** A backup whose store works again, after so many repairs that their pause is at its longest. */
function afterManyRepairs(): Fixture {
  const fixture = new Fixture(["quord"]);
  fixture.pass(MINUTE);
  const hidden = mock.method(fixture.stored, "has", () => false);
  while (fixture.snapshots.length < 10 && fixture.nowMs < HOUR) fixture.pass(SECOND);
  hidden.mock.restore();
  fixture.pass(MINUTE);
  assert.equal(fixture.healthProblem, undefined);
  return fixture;
}

test("a new key ends the pause between repairs, and the same key does not", () => {
  const fixture = afterManyRepairs();
  for (const keyId of ["old", "new"]) {
    fixture.changeKey(keyId);
    fixture.pass(10 * SECOND);
  }
  const keyIds = fixture.snapshots.slice(10).map(({ run }) => run.keyId);
  assert.deepEqual(keyIds, ["new"]);
});

test("a repair that has helped ends the pause, so that the next loss is repaired at once", () => {
  const fixture = afterManyRepairs();
  fixture.pass(15 * MINUTE);
  assert.equal(fixture.snapshots.length, 11);
  fixture.stored.clear();
  fixture.pass(20 * SECOND);
  assert.deepEqual([fixture.snapshots.length, fixture.healthProblem], [1, undefined]);
});

test("a new key waits for the segment under way, behind which its run begins", () => {
  const fixture = new Fixture(["quord"]);
  fixture.pass(MINUTE);
  fixture.failing.add("put-segment");
  fixture.pass(3 * SECOND, { isBusy: true });
  fixture.changeKey("new");
  fixture.pass(10 * SECOND, { isBusy: true });
  fixture.failing.clear();
  fixture.pass(MINUTE, { isBusy: true });
  const keyIds = [...fixture.stored].map(({ run }) => run.keyId);
  assert.deepEqual(keyIds, keyIds.toSorted().toReversed());
  const timelines = new Set([...fixture.stored].map(({ run }) => run.timeline));
  assert.deepEqual([timelines.size, fixture.snapshots.length], [1, 2]);
});

test("a clock that was ahead for one earlier request does not date the snapshots", () => {
  const fixture = new Fixture(["quord"]);
  const request = encodeMessage(api.InternalRaftRequest, { put: { key: Uint8Array.of(1) } });
  for (const aheadMs of [168 * HOUR, SECOND]) {
    fixture.write(withStamp(new Arena(), request, fixture.wallMs + aheadMs));
  }
  fixture.pass(SECOND);
  fixture.changeKey("new");
  fixture.pass(MINUTE);
  const snapshots = fixture.snapshots.filter((one) => one.kind === "snapshot");
  const aheadMs = snapshots.map(({ timeMs }) => timeMs - fixture.wallMs);
  assert.deepEqual(aheadMs, [SECOND, 2 * SECOND]);
});

test("health says why the snapshot fails that would repair a loss", () => {
  const fixture = new Fixture(["quord"]);
  fixture.pass(MINUTE);
  fixture.failing.add("fetch");
  fixture.stored.clear();
  fixture.pass(MINUTE);
  assert.match(fixture.healthProblem!, /cannot be restored: .*; cannot take a snapshot: no room$/);
  fixture.failing.clear();
  fixture.pass(MINUTE);
  assert.deepEqual([fixture.healthProblem, fixture.backup.status.problems.size], [undefined, 0]);
});

test("the age grows although the clock goes back", () => {
  const fixture = new Fixture(["quord"]);
  fixture.pass(MINUTE);
  fixture.members[0] = "down";
  fixture.wallMs -= HOUR;
  fixture.pass(2 * MINUTE);
  assert.match(fixture.healthProblem!, /^the backup is 2m0s old/);
});

test("a stop waits for the entries in memory", () => {
  const fixture = new Fixture(["quord"]);
  fixture.pass(MINUTE);
  fixture.failing.add("put-segment");
  fixture.pass(3 * SECOND, { isBusy: true });
  fixture.step({ kind: "stop" });
  assert.equal(fixture.count("end"), 0);
  fixture.failing.clear();
  fixture.pass(2 * SECOND);
  assert.deepEqual([fixture.count("end"), fixture.backup.status.revision], [1, fixture.log.length]);
});

test("--once looks at what it has stored, applies the retention, and ends", () => {
  const fixture = new Fixture(["quord"], { isOnce: true });
  fixture.pass(MINUTE);
  assert.deepEqual(fixture.asked.slice(-3), ["list", "prune", "end"]);
});

test("--once lets the retention make room, although a second upload fails meanwhile", () => {
  const fixture = new Fixture(["quord"], { isOnce: true });
  fixture.hanging.add("remember").add("put-snapshot").add("prune");
  fixture.pass(SECOND);
  const error = new StoreError("full", "the store is full");
  for (const kind of ["remember", "put-snapshot", "put-segment"]) {
    const writer = { run: { timeline: "own" } };
    fixture.step({ kind: "store-failed", effect: { kind, writer } as StoreEffect, error });
  }
  assert.deepEqual([fixture.count("prune"), fixture.count("end")], [1, 0]);
  fixture.step({ kind: "pruned" });
  assert.equal(fixture.count("end"), 1);
});

test("--once gives up after four rounds without a member", () => {
  const fixture = new Fixture(["down", "down"], { isOnce: true });
  fixture.pass(MINUTE);
  assert.deepEqual([fixture.count("connect"), fixture.count("end")], [8, 1]);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { Arena } from "../../../common/base/index.ts";
import { api, encodeMessage, withStamp } from "../../../wire/proto/index.ts";
import { StoreError } from "../../../storage/archive/index.ts";
import type { StoreEffect } from "./events.ts";
import { HOUR, MINUTE, Scene, SECOND } from "./testkit.ts";

test("the backup of etcd follows the log within 10 s after the move to quord", () => {
  const scene = new Scene(["etcd", "etcd"]);
  scene.pass(HOUR);
  assert.deepEqual([scene.backup.status.mode, scene.snapshots.length], ["snapshots", 1]);
  scene.members[1] = "quord";
  scene.pass(10 * SECOND);
  scene.write();
  scene.pass(2 * SECOND);
  const { mode, revision, gaps } = scene.backup.status;
  assert.deepEqual([mode, revision, gaps], ["following", 2, 0]);
});

test("after the move back to etcd, a snapshot is taken at once, and then at the interval", () => {
  const scene = new Scene(["quord"]);
  scene.pass(MINUTE, { isBusy: true });
  scene.members[0] = "etcd";
  scene.write();
  scene.pass(5 * SECOND);
  assert.equal(scene.snapshots.at(-1)!.revision, scene.log.length);
  scene.write();
  scene.pass(6 * HOUR - MINUTE);
  assert.deepEqual([scene.healthProblem, scene.snapshots.length], [undefined, 2]);
  scene.pass(MINUTE);
  assert.equal(scene.snapshots.length, 3);
  scene.members[0] = "quord";
  scene.pass(12 * SECOND);
  const timelines = scene.snapshots.map(({ run }) => run.timeline);
  assert.deepEqual(timelines, ["run 1", "run 2", "run 2", "run 3"], "run 1 may have expired");
});

test("a short restart of the one quord in a mixed cluster costs no snapshot", () => {
  const scene = new Scene(["etcd", "quord", "etcd"]);
  scene.pass(MINUTE, { isBusy: true });
  scene.members[1] = "down";
  scene.pass(10 * SECOND);
  scene.members[1] = "quord";
  scene.pass(2 * SECOND, { isBusy: true });
  assert.deepEqual([scene.backup.status.mode, scene.snapshots.length], ["following", 1]);
});

test("while that quord stays away, etcd gives a snapshot; then the old timeline is the newest", () => {
  const scene = new Scene(["etcd", "quord", "etcd"]);
  scene.pass(MINUTE, { isBusy: true });
  scene.members[1] = "down";
  scene.write();
  scene.pass(2 * MINUTE);
  assert.equal(scene.snapshots.at(-1)!.revision, scene.log.length);
  assert.match(scene.healthProblem!, /^the backup is 1m\d+s old; 1: down$/);
  assert.equal(scene.sparedTimeline, "run 1");
  scene.members[1] = "quord";
  scene.pass(12 * SECOND);
  const timelines = scene.snapshots.map(({ run }) => run.timeline);
  assert.deepEqual([timelines, scene.healthProblem], [["run 1", "run 2", "run 1"], undefined]);
});

for (const member of ["quord", "etcd"] as const) {
  test(`a new key gets one snapshot of an idle ${member}, with a later time`, () => {
    const scene = new Scene([member]);
    scene.pass(MINUTE);
    scene.wallMs -= HOUR;
    scene.changeKey("new");
    scene.pass(HOUR);
    const [first, second, ...more] = scene.snapshots.filter((one) => one.kind === "snapshot");
    assert.deepEqual([second!.run.keyId, second!.timeMs > first!.timeMs, more], ["new", true, []]);
  });
}

test("a new key waits for the segment under way, behind which its run begins", () => {
  const scene = new Scene(["quord"]);
  scene.pass(MINUTE);
  scene.failing.add("put-segment");
  scene.pass(3 * SECOND, { isBusy: true });
  scene.changeKey("new");
  scene.pass(10 * SECOND, { isBusy: true });
  scene.failing.clear();
  scene.pass(MINUTE, { isBusy: true });
  const keyIds = [...scene.stored].map(({ run }) => run.keyId);
  assert.deepEqual(keyIds, keyIds.toSorted().toReversed());
  const timelines = new Set([...scene.stored].map(({ run }) => run.timeline));
  assert.deepEqual([timelines.size, scene.snapshots.length], [1, 2]);
});

test("a clock that was ahead for one earlier request does not date the snapshots", () => {
  const scene = new Scene(["quord"]);
  const request = encodeMessage(api.InternalRaftRequest, { put: { key: Uint8Array.of(1) } });
  for (const aheadMs of [168 * HOUR, SECOND]) {
    scene.write(withStamp(new Arena(), request, scene.wallMs + aheadMs));
  }
  scene.pass(SECOND);
  scene.changeKey("new");
  scene.pass(MINUTE);
  const snapshots = scene.snapshots.filter((one) => one.kind === "snapshot");
  const aheadMs = snapshots.map(({ timeMs }) => timeMs - scene.wallMs);
  assert.deepEqual(aheadMs, [SECOND, 2 * SECOND]);
});

test("health says why the snapshot fails that would mend a loss", () => {
  const scene = new Scene(["quord"]);
  scene.pass(MINUTE);
  scene.failing.add("fetch");
  scene.stored.clear();
  scene.pass(MINUTE);
  assert.match(scene.healthProblem!, /cannot be restored: .*; cannot take a snapshot: no room$/);
  scene.failing.clear();
  scene.pass(MINUTE);
  assert.deepEqual([scene.healthProblem, scene.backup.status.problems.size], [undefined, 0]);
});

test("the age grows although the clock goes back", () => {
  const scene = new Scene(["quord"]);
  scene.pass(MINUTE);
  scene.members[0] = "down";
  scene.wallMs -= HOUR;
  scene.pass(2 * MINUTE);
  assert.match(scene.healthProblem!, /^the backup is 2m0s old/);
});

test("a stop waits for the entries in memory", () => {
  const scene = new Scene(["quord"]);
  scene.pass(MINUTE);
  scene.failing.add("put-segment");
  scene.pass(3 * SECOND, { isBusy: true });
  scene.step({ kind: "stop" });
  assert.equal(scene.count("end"), 0);
  scene.failing.clear();
  scene.pass(2 * SECOND);
  assert.deepEqual([scene.count("end"), scene.backup.status.revision], [1, scene.log.length]);
});

test("--once looks at what it has stored, applies the retention, and ends", () => {
  const scene = new Scene(["quord"], { isOnce: true });
  scene.pass(MINUTE);
  assert.deepEqual(scene.asked.slice(-3), ["list", "prune", "end"]);
});

test("--once lets the retention make room, although a second upload fails meanwhile", () => {
  const scene = new Scene(["quord"], { isOnce: true });
  scene.hanging.add("remember").add("put-snapshot").add("prune");
  scene.pass(SECOND);
  const error = new StoreError("full", "the store is full");
  for (const kind of ["remember", "put-snapshot"]) {
    scene.step({ kind: "store-failed", effect: { kind } as StoreEffect, error });
  }
  assert.deepEqual([scene.count("prune"), scene.count("end")], [1, 0]);
  scene.step({ kind: "pruned" });
  assert.equal(scene.count("end"), 1);
});

test("--once gives up after four rounds without a member", () => {
  const scene = new Scene(["down", "down"], { isOnce: true });
  scene.pass(MINUTE);
  assert.deepEqual([scene.count("connect"), scene.count("end")], [8, 1]);
});

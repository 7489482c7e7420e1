import assert from "node:assert/strict";
import { test } from "node:test";
import { HOUR, MINUTE, Scene, SECOND } from "./testkit.ts";

test("a backup is not healthy before a list has shown its first snapshot", () => {
  const scene = new Scene(["quord"]);
  scene.hanging.add("list");
  scene.pass(10 * SECOND);
  assert.equal(scene.snapshots.length, 1);
  assert.match(scene.healthProblem!, /^nothing that can be restored/);
  assert.equal(scene.count("prune"), 0, "nothing is deleted in favour of an unseen snapshot");
});

test("the checks add less than a tenth to the requests of a busy cluster, in each hour", () => {
  const scene = new Scene(["quord"]);
  for (let hours = 0; hours < 7; hours++) {
    scene.asked.length = 0;
    scene.pass(HOUR, { isBusy: true });
    const [uploads, checks] = [scene.count("put-segment"), scene.count("probe", "list")];
    assert.ok(uploads >= 3599 && checks <= 320, `${checks} checks for ${uploads} uploads`);
    assert.equal(scene.healthProblem, undefined);
  }
});

for (const member of ["quord", "etcd"] as const) {
  for (const isBusy of [false, true]) {
    test(`an emptied destination of ${isBusy ? "a busy" : "an idle"} ${member} is noticed in 15 s`, () => {
      const scene = new Scene([member]);
      scene.pass(2 * HOUR + 7 * SECOND, { isBusy });
      scene.stored.clear();
      scene.failing.add("put-snapshot");
      scene.pass(15 * SECOND, { isBusy });
      assert.match(
        scene.healthProblem!,
        /^the latest state cannot be restored: snapshot \d+ is missing/,
      );
      scene.failing.clear();
      scene.pass(15 * SECOND, { isBusy });
      const { healthProblem, snapshots, backup } = scene;
      assert.deepEqual([healthProblem, snapshots.length, backup.status.losses], [undefined, 1, 1]);
    });
  }
}

test("an older copy of the destination is noticed in 30 s, although new uploads go into it", () => {
  const scene = new Scene(["quord"]);
  scene.pass(2 * HOUR, { isBusy: true });
  for (const piece of [...scene.stored].slice(-60)) scene.stored.delete(piece);
  scene.pass(30 * SECOND, { isBusy: true });
  assert.equal(scene.backup.status.losses, 1);
});

test("one lost object among those of five hours is noticed within the next one", () => {
  const scene = new Scene(["quord"]);
  scene.pass(5 * HOUR - MINUTE, { isBusy: true });
  scene.stored.delete([...scene.stored][100]!);
  scene.pass(HOUR, { isBusy: true });
  assert.deepEqual([scene.backup.status.losses, scene.healthProblem], [1, undefined]);
});

test("a destination that fails its checks is not healthy, but has lost nothing", () => {
  const scene = new Scene(["quord"]);
  scene.pass(MINUTE);
  scene.failing.add("probe").add("list");
  scene.pass(15 * SECOND);
  assert.equal(scene.healthProblem, "the backup cannot be checked: the store is away");
  scene.failing.clear();
  scene.pass(5 * SECOND);
  assert.deepEqual([scene.healthProblem, scene.snapshots.length], [undefined, 1]);
});

test("a destination that hangs is not healthy after 45 s, and does not hold up the stop", () => {
  const scene = new Scene(["quord"]);
  scene.pass(MINUTE);
  scene.hanging.add("probe").add("list");
  scene.pass(46 * SECOND);
  assert.match(scene.healthProblem!, /has not answered a check/);
  scene.step({ kind: "stop" });
  assert.equal(scene.count("end"), 1);
});

test("snapshots that do not mend the backup become rare", () => {
  const scene = new Scene(["quord"]);
  scene.stored.add = () => scene.stored;
  scene.pass(HOUR);
  assert.ok(scene.count("fetch") > 5 && scene.count("fetch") < 15, `${scene.count("fetch")}`);
  assert.match(scene.healthProblem!, /cannot be restored/);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { HOUR, MINUTE, Fixture, SECOND } from "./testkit.ts";

test("a backup is not healthy before a list has shown its first snapshot", () => {
  const fixture = new Fixture(["quord"]);
  fixture.hanging.add("list");
  fixture.pass(10 * SECOND);
  assert.equal(fixture.snapshots.length, 1);
  assert.match(fixture.healthProblem!, /^nothing that can be restored/);
  assert.equal(fixture.count("prune"), 0, "nothing is deleted in favour of an unseen snapshot");
});

test("the checks add less than a tenth to the requests of a busy cluster, in each hour", () => {
  const fixture = new Fixture(["quord"]);
  for (let hours = 0; hours < 7; hours++) {
    fixture.asked.length = 0;
    fixture.pass(HOUR, { isBusy: true });
    const [uploads, checks] = [fixture.count("put-segment"), fixture.count("probe", "list")];
    assert.ok(uploads >= 3599 && checks <= 320, `${checks} checks for ${uploads} uploads`);
    assert.equal(fixture.healthProblem, undefined);
  }
});

for (const member of ["quord", "etcd"] as const) {
  for (const isBusy of [false, true]) {
    test(`an emptied destination of ${isBusy ? "a busy" : "an idle"} ${member} is noticed in 15 s`, () => {
      const fixture = new Fixture([member]);
      fixture.pass(2 * HOUR + 7 * SECOND, { isBusy });
      fixture.stored.clear();
      fixture.failing.add("put-snapshot");
      fixture.pass(15 * SECOND, { isBusy });
      assert.match(
        fixture.healthProblem!,
        /^the latest state cannot be restored: snapshot \d+ is missing/,
      );
      fixture.failing.clear();
      fixture.pass(15 * SECOND, { isBusy });
      const { healthProblem, snapshots, backup } = fixture;
      assert.deepEqual([healthProblem, snapshots.length, backup.status.losses], [undefined, 1, 1]);
    });
  }
}

test("an older copy of the destination is noticed in 30 s, although new uploads go into it", () => {
  const fixture = new Fixture(["quord"]);
  fixture.pass(2 * HOUR, { isBusy: true });
  for (const object of [...fixture.stored].slice(-60)) fixture.stored.delete(object);
  fixture.pass(30 * SECOND, { isBusy: true });
  assert.equal(fixture.backup.status.losses, 1);
});

test("one lost object among those of five hours is noticed within the next one", () => {
  const fixture = new Fixture(["quord"]);
  fixture.pass(5 * HOUR - MINUTE, { isBusy: true });
  fixture.stored.delete([...fixture.stored][100]!);
  fixture.pass(HOUR, { isBusy: true });
  assert.deepEqual([fixture.backup.status.losses, fixture.healthProblem], [1, undefined]);
});

test("a destination that fails its checks is not healthy, but has lost nothing", () => {
  const fixture = new Fixture(["quord"]);
  fixture.pass(MINUTE);
  fixture.failing.add("probe").add("list");
  fixture.pass(15 * SECOND);
  assert.equal(fixture.healthProblem, "the backup cannot be checked: the store is away");
  fixture.failing.clear();
  fixture.pass(5 * SECOND);
  assert.deepEqual([fixture.healthProblem, fixture.snapshots.length], [undefined, 1]);
});

test("a destination that hangs is not healthy after 45 s, and does not hold up the stop", () => {
  const fixture = new Fixture(["quord"]);
  fixture.pass(MINUTE);
  fixture.hanging.add("probe").add("list");
  fixture.pass(46 * SECOND);
  assert.match(fixture.healthProblem!, /has not answered a check/);
  fixture.step({ kind: "stop" });
  assert.equal(fixture.count("end"), 1);
});

test("snapshots that do not repair the backup become rare", () => {
  const fixture = new Fixture(["quord"]);
  fixture.stored.add = () => fixture.stored;
  fixture.pass(HOUR);
  assert.ok(fixture.count("fetch") > 5 && fixture.count("fetch") < 15, `${fixture.count("fetch")}`);
  assert.match(fixture.healthProblem!, /cannot be restored/);
});

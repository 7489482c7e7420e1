import assert from "node:assert/strict";
import { test } from "node:test";
import { newWorld } from "./testkit.ts";

test("a leader that stood still doubts that it leads until a quorum has said so", () => {
  const { leadership, tickAfter } = newWorld({ 1: 9, 2: 9 });
  tickAfter(100);
  leadership.confirmed(leadership.pauses);
  assert.ok(leadership.isCertain);
  tickAfter(299);
  assert.ok(leadership.isCertain);
  const before = leadership.pauses;
  tickAfter(300);
  tickAfter(100);
  assert.ok(!leadership.isCertain);
  leadership.confirmed(before);
  assert.ok(!leadership.isCertain, "it was asked before the stop");
  leadership.confirmed(leadership.pauses);
  assert.ok(leadership.isCertain);
});

test("a suspension that only the wall clock shows is a pause, also while a quorum is asked", () => {
  const { leadership, tickAfter, wall } = newWorld({ 1: 9, 2: 9 });
  tickAfter(100);
  const before = leadership.pauses;
  wall.aheadMs += 5000;
  leadership.confirmed(before);
  assert.ok(!leadership.isCertain);
  leadership.confirmed(leadership.pauses);
  assert.ok(leadership.isCertain);
  wall.aheadMs += 5000;
  tickAfter(100);
  wall.aheadMs -= 5000;
  assert.ok(!leadership.isCertain, "the wall clock was set back after the tick");
});

test("short suspensions add up to a pause", () => {
  const { leadership, tickAfter, wall } = newWorld({ 1: 9, 2: 9 });
  leadership.confirmed(leadership.pauses);
  const certainties = [40, 40, 40].map((ms) => {
    wall.aheadMs += ms;
    tickAfter(100);
    return leadership.isCertain;
  });
  assert.deepEqual(certainties, [true, true, false]);
});

test("a leader without a quorum of connections doubts it, too", () => {
  for (const [matches, isCertain] of [
    [{ 1: 9, 2: 9, 3: 9 }, true],
    [{ 1: 9, 3: 9 }, true],
    [{ 1: 9, 4: 9 }, false],
    [{ 1: 9 }, false],
  ] as const) {
    const { leadership, tickAfter } = newWorld(matches);
    tickAfter(100);
    leadership.confirmed(leadership.pauses);
    assert.equal(leadership.isCertain, isCertain);
  }
});

test("a call that hangs at a former leader goes to the new one at once", async () => {
  const { leadership, now } = newWorld({ 1: 9, 2: 9, 3: 9 });
  leadership.change({ lead: 2n, role: "follower" });
  const asked: bigint[] = [];
  const answer = leadership.reach(async (leader) => {
    asked.push(leader);
    if (leader === 3n) return "renewed";
    queueMicrotask(() => leadership.change({ lead: 3n, role: "follower" }));
    return new Promise<string>(() => {});
  });
  assert.deepEqual([await answer, asked], ["renewed", [2n, 3n]]);
  assert.ok(now() < 100);
});

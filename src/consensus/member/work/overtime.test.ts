import assert from "node:assert/strict";
import { test } from "node:test";
import { Overtime } from "./overtime.ts";

async function setUp() {
  const loop = { now: 0, usedMs: 0, isStarved: true };
  const timers: (() => void)[] = [];
  const sleep = () => new Promise<void>((resume) => void timers.push(resume));
  const cpu = { isStarved: () => loop.isStarved, usedMs: () => loop.usedMs };
  const overtime = new Overtime(
    { time: { now: () => loop.now, sleep }, cpu, electionMs: 1000 },
    12,
  );
  /** How many steps fit, each of 1 ms of CPU time and `stepMs` by the clock. */
  const steps = (stepMs: number): number => {
    const before = loop.usedMs;
    for (; !overtime.isSpent(); loop.usedMs++) loop.now += stepMs;
    return loop.usedMs - before;
  };
  const runTimer = async (): Promise<void> => timers.shift()!();
  overtime.isSpent();
  await runTimer();
  return { loop, timers, steps, runTimer };
}

test("overtime ends with its CPU time, or after a fifth of the election timeout", async () => {
  assert.deepEqual([(await setUp()).steps(5), (await setUp()).steps(50)], [12, 4]);
});

test("timers run between two overtimes", async () => {
  const { steps, runTimer } = await setUp();
  assert.deepEqual([steps(5), steps(5)], [12, 0]);
  await runTimer();
  assert.equal(steps(5), 12);
});

test("overtime ends half an election timeout after the timers ran", async () => {
  const { loop, steps, runTimer } = await setUp();
  const counts = [steps(50)];
  for (const lateMs of [400, 500]) {
    await runTimer();
    loop.now += lateMs;
    counts.push(steps(50));
  }
  assert.deepEqual(counts, [4, 2, 0]);
});

test("a member has overtime and its timer only while it is starved", async () => {
  const { loop, timers, steps, runTimer } = await setUp();
  steps(5);
  loop.isStarved = false;
  await runTimer();
  assert.deepEqual([steps(5), timers.length], [0, 0]);
  loop.now += 60_000;
  loop.isStarved = true;
  assert.deepEqual([steps(5), timers.length], [0, 1], "timers may be overdue");
  await runTimer();
  assert.equal(steps(5), 12);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { MeasuredPace } from "./read-pace.ts";
import { ReadThreads } from "./read-threads.ts";

/** Makes 10,000 reads in a row, and returns whether each has blocked. */
function blocking(msOf: (read: number) => number, loopDelayMs = 0): boolean[] {
  const pace = new MeasuredPace();
  let now = 0;
  return Array.from({ length: 10_000 }, (_, read) => {
    const mayBlock = pace.mayBlock(now);
    const ms = msOf(read) + (mayBlock ? 0 : loopDelayMs);
    now += ms;
    if (mayBlock) pace.blocked(now, ms, 4096);
    else pace.loaded(now, ms);
    return mayBlock;
  });
}

test("on a fast disk only the first read takes a thread, also if some are interrupted", () => {
  assert.equal(blocking((read) => (read % 200 === 99 ? 30 : 0.003)).lastIndexOf(false), 0);
});

test("on a slow disk one read in fifty blocks, and on a very slow one none", () => {
  assert.ok(blocking(() => 2).filter(Boolean).length <= 200);
  assert.ok(!blocking(() => 150).includes(true));
});

test("a disk that is fast again is noticed although the event loop is busy", () => {
  assert.ok(blocking((read) => (read < 1000 ? 2 : 0.003), 20).lastIndexOf(false) <= 1005);
});

test("no read blocks after a quiet period, or while another one hangs", () => {
  let now = 0;
  const threads = new ReadThreads({ poolThreads: 48 }, { now: () => now, sleep: async () => {} });
  threads.blocked(now, 4096);
  assert.equal(threads.mayBlock, true);
  now += 100;
  assert.equal(threads.mayBlock, false);
  threads.add(() => new Promise(() => {}), { isUrgent: false });
  now += 100;
  threads.blocked(now, 4096);
  assert.equal(threads.mayBlock, false);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { Clock } from "../../../../test/reliability/sim/cluster/clock.ts";
import { MeasuredPace } from "./read-pace.ts";
import { ReadThreads } from "./read-threads.ts";

/** Makes 10,000 reads in a row, and returns whether each has blocked. */
function blocking(msOf: (read: number) => number, loopDelayMs = 0): boolean[] {
  let now = 0;
  const pace = new MeasuredPace({ now: () => now });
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

test("a pause of the process within a read sends at most one read to a thread", () => {
  const inThreads = (pauseMs: number): number =>
    blocking((read) => (read % 200 === 99 ? pauseMs : 0.003)).filter((blocks) => !blocks).length;
  assert.deepEqual([inThreads(150), inThreads(900)], [1, 51]);
});

/** Runs a script in a process that gets the processor only at multiples of `periodMs`. */
async function running(
  periodMs: number,
  script: (threads: ReadThreads) => Promise<void>,
): Promise<void> {
  const clock = new Clock();
  const sleep = (ms: number): Promise<void> => clock.sleep(Math.ceil(ms / periodMs) * periodMs);
  let isOver = false;
  const ended = script(new ReadThreads({ poolThreads: 48 }, { now: () => clock.now, sleep }));
  await Promise.all([ended.finally(() => (isOver = true)), clock.runUntil(() => isOver)]);
}

test("no read blocks after a quiet period, or while another one hangs", () =>
  running(1, async (threads) => {
    const { time } = threads;
    threads.blocked(time.now(), 4096);
    assert.equal(threads.mayBlock, true);
    await time.sleep(100);
    assert.equal(threads.mayBlock, false);
    threads.add(() => new Promise(() => {}), { isUrgent: false });
    await time.sleep(100);
    threads.blocked(time.now(), 4096);
    assert.equal(threads.mayBlock, false);
  }));

test("waits for the processor make neither a quiet period nor a slow read", () =>
  running(300, async (threads) => {
    const { time } = threads;
    threads.add(() => time.sleep(600), { isUrgent: false });
    await time.sleep(900);
    for (let read = 0; read < 50; read++) {
      assert.equal(threads.mayBlock, true, `read ${read}`);
      threads.blocked(time.now(), 4096);
      await time.sleep(1);
    }
  }));

test("a lone read on a calm machine sets one timer", (t) =>
  running(1, async (threads) => {
    const waiting = threads.time.sleep(1000);
    const timers = t.mock.method(threads.time, "sleep");
    threads.blocked(threads.time.now(), 4096);
    await waiting;
    assert.equal(timers.mock.callCount(), 1);
  }));

test("a read that work waits for passes those that lists have asked for in advance", () =>
  running(1, async (threads) => {
    const begun: string[] = [];
    const read = (name: string) => (): Promise<void> => {
      begun.push(name);
      return threads.time.sleep(2);
    };
    for (let i = 0; i < 500; i++) threads.add(read("list"), { isUrgent: false, isAhead: true });
    const get = read("get");
    for (const isAhead of [true, false, true]) threads.add(get, { isUrgent: false, isAhead });
    await threads.time.sleep(100);
    assert.deepEqual([begun.indexOf("get"), begun.length], [16, 501]);
  }));

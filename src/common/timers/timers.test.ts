import assert from "node:assert/strict";
import { test } from "node:test";
import { after, every, sleep } from "./index.ts";
import { MockTimers, STEP_MS_MAX } from "./testkit.ts";

const HOUR_MS = 3_600_000;
const YEAR_MS = 365 * 24 * HOUR_MS;

const DURATIONS: readonly (readonly [name: string, ms: number])[] = [
  ["1 ms", 1],
  ["what Node can wait", STEP_MS_MAX],
  ["a moment more than that", STEP_MS_MAX + 1],
  ["600 hours", 600 * HOUR_MS],
  ["3 years", 3 * YEAR_MS],
];

for (const [name, ms] of DURATIONS) {
  test(`what is to be done after ${name} is done once, and not before`, async (t) => {
    const time = new MockTimers(t);
    let done = 0;
    after(ms, () => done++);
    await time.pass(ms - 1);
    assert.equal(done, 0);
    await time.pass(1);
    assert.equal(done, 1);
    await time.pass(2 * ms);
    assert.equal(done, 1);
  });

  test(`what is to be done every ${name} is done three times in three of them`, async (t) => {
    const time = new MockTimers(t);
    let done = 0;
    const timer = every(ms, () => done++);
    await time.pass(3 * ms - 1);
    assert.equal(done, 2);
    await time.pass(1);
    assert.equal(done, 3);
    timer.stop();
    await time.pass(2 * ms);
    assert.equal(done, 3);
  });

  test(`a timer of ${name} that is stopped does nothing`, async (t) => {
    const time = new MockTimers(t);
    after(ms, () => assert.fail()).stop();
    await time.pass(2 * ms);
  });
}

test("what is due after Infinity never comes", async (t) => {
  const time = new MockTimers(t);
  after(Infinity, () => assert.fail());
  every(Infinity, () => assert.fail());
  await time.pass(YEAR_MS);
});

test("a duration that is no number is a mistake of the program", () => {
  assert.throws(() => after(Number.NaN, () => {}), /duration/);
  assert.throws(() => every(Number.NaN, () => {}), /duration/);
});

test("a sleep ends when its time is up, or when the signal comes", async (t) => {
  const time = new MockTimers(t);
  const stop = new AbortController();
  const whole = sleep(600 * HOUR_MS);
  const cut = sleep(Infinity, stop.signal);
  stop.abort();
  await cut;
  await sleep(Infinity, stop.signal);
  await time.pass(600 * HOUR_MS);
  await whole;
});

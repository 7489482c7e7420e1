import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { MockTimers } from "../../common/timers/testkit.ts";
import { LoopTime } from "./time.ts";

test("a turn that others have used up still has a share for a caller that passes `since`", () => {
  const time = new LoopTime();
  while (!time.turnIsSpent());
  const later = time.now() + 60_000;
  assert.equal(time.turnIsSpent(), true);
  assert.equal(time.turnIsSpent(time.now() - 60_000), true);
  assert.equal(time.turnIsSpent(later), false);
});

test("a task with an interval of 600 hours has run once after 1,000 hours", async (t) => {
  const time = new MockTimers(t);
  let done = 0;
  const work = async (): Promise<void> => {
    for (;;) {
      await new LoopTime().sleep(600 * 3_600_000);
      done++;
    }
  };
  void work();
  await time.pass(1000 * 3_600_000);
  assert.equal(done, 1);
});

/** A `LoopTime` whose loop works and sleeps as the test says. */
function scripted(t: TestContext) {
  const is = { now: 0, idleTime: 0 };
  t.mock.method(performance, "now", () => is.now);
  const work = (ms: number): void => void (is.now += ms);
  const sleep = (ms: number): void => {
    is.now += ms;
    is.idleTime += ms;
  };
  return { time: new LoopTime(() => is.idleTime), work, sleep };
}

test("a short turn ends when the loop sleeps, and a long one also if it does not", async (t) => {
  const { time, work, sleep } = scripted(t);
  time.turnIsSpent();
  sleep(50);
  assert.equal(time.turnIsSpent(), false);
  work(4);
  assert.equal(time.turnIsSpent(), true);
  await time.nextTurn();
  assert.equal(time.turnIsSpent(), false);
});

test("only a calm loop gathers input within the turn, and only while that is short", async (t) => {
  const { time, work, sleep } = scripted(t);
  const runsInTurn = async (purpose?: "gather"): Promise<boolean> => {
    let hasRun = false;
    time.soon(() => (hasRun = true), purpose);
    assert.equal(hasRun, false);
    await Promise.resolve();
    return hasRun;
  };
  sleep(100);
  assert.deepEqual([await runsInTurn("gather"), await runsInTurn()], [true, false]);
  work(1);
  assert.equal(await runsInTurn("gather"), false);
  await time.nextTurn();
  work(90);
  sleep(10);
  assert.equal(await runsInTurn("gather"), false);
});

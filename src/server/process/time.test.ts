import assert from "node:assert/strict";
import { test } from "node:test";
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

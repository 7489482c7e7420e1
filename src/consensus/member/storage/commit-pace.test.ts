import assert from "node:assert/strict";
import { test } from "node:test";
import { CommitPace } from "./commit-pace.ts";

/** The times of the commits in 20 s, if a write comes just before each interval that `writes`. */
function commits(writes: (now: number) => boolean, pace = new CommitPace()): number[] {
  const times: number[] = [];
  let [applied, stored] = [0, 0];
  for (let now = 0; now < 20_000; now += 100) {
    if (writes(now)) applied++;
    if (applied === stored || !pace.isDue(now, applied)) continue;
    pace.committed(now);
    stored = applied;
    times.push(now);
  }
  return times;
}

const steady = (): boolean => true;

test("steady writes get four commits at once, and then one in 4.5 s", () => {
  assert.deepEqual(commits(steady), [0, 100, 200, 300, 4500, 9000, 13_500, 18_000]);
});

test("occasional writes never wait", () => {
  const times = commits((now) => now % 5000 === 0);
  assert.deepEqual(times, [0, 5000, 10_000, 15_000]);
});

test("the last of many writes waits for 700 ms", () => {
  assert.equal(commits((now) => now <= 2000).at(-1), 2700);
});

test("commits for other reasons leave no debt, and a long pause earns only four", () => {
  const [busy, idle] = [new CommitPace(), new CommitPace()];
  for (let i = 0; i < 100; i++) busy.committed(0);
  assert.equal(commits(steady, busy)[0], 4500);
  idle.committed(-3_600_000);
  assert.deepEqual(commits(steady, idle), commits(steady));
});

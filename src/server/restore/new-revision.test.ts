import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../common/base/index.ts";
import { checkClock, revisionAgeMs, revisionByClock } from "./new-revision.ts";

const NOW_MS = Date.UTC(2027, 0);

// The last two stores are ahead of the clock: one of 2099 has restored them, or a user's bump.
for (const oldest of [1, 2e9, 4.6e14, 1.8e15]) {
  test(`from revision ${oldest} on, each cluster begins above all before it, from whichever state`, () => {
    const random = new Prng(1);
    const states = [oldest];
    let nowMs = NOW_MS;
    let begun = oldest;
    for (let restore = 0; restore < 1000; restore++) {
      const livedMs = 1 + random.below(10 ** random.below(9));
      states.push(begun, begun + random.below(30) * livedMs);
      nowMs += livedMs;
      begun = revisionByClock(states[random.below(states.length)]!, nowMs);
      assert.ok(begun > Math.max(...states), `restore ${restore}`);
      assert.equal(revisionAgeMs(begun, nowMs + 5), 5);
      assert.equal(revisionAgeMs(begun, nowMs - 5), -5);
    }
  });
}

test("a cluster begins above its own state, also if the clock is behind that", () => {
  const revision = revisionByClock(1, NOW_MS);
  for (const nowMs of [NOW_MS, NOW_MS - 3_600_000])
    assert.ok(revisionByClock(revision, nowMs) > revision + 1e9);
});

test("a clock is refused before 2026, and decades after the last write", () => {
  const check = (now: number, lastWrite: number): void =>
    checkClock({ nowMs: Date.UTC(now, 0), lastWriteMs: Date.UTC(lastWrite, 0) });
  assert.throws(() => check(1970, 2027), /clock says 1970/);
  assert.throws(() => check(2099, 2027), /clock says 2099.*after the last write/);
  check(2037, 2027);
  check(2027, 2099);
  check(2027, 1971);
});

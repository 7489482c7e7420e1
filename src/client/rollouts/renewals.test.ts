import assert from "node:assert/strict";
import { test } from "node:test";
import { type Observed, observe } from "./renewals.ts";

/** Each answer is the remaining seconds of a lease of 10 s, with its term if that is not 2. */
function after(...answers: (number | [number, number])[]): Observed {
  let observed: Observed | undefined;
  for (const answer of answers) {
    const [seconds, term] = typeof answer === "number" ? [answer, 2] : answer;
    observed = observe(observed, { seconds, term, granted: 10 });
  }
  return observed!;
}

test("only a rise within one term shows a renewal", () => {
  assert.equal(after(9, 8, 9, 8).hasRisen, true);
  assert.equal(after(9, 9, 9, 9).hasRisen, false, "the clock of the leases stands still");
  assert.equal(after(1, 0, 0, 0, -1).hasRisen, false, "the lease waits to be revoked");
  assert.equal(after(6, [9, 3], [9, 3]).hasRisen, false, "a new leader");
  assert.equal(
    after([6, 3], [11, 3], [10, 3], [9, 3]).hasRisen,
    false,
    "an answer from the old one",
  );
});

test("a lease is overdue when half of its time is gone, until it is renewed", () => {
  const overdue = [after(8, 9, 5), after(8, 9, 4), after(-1), after(4, 9)];
  assert.deepEqual(
    overdue.map(({ isOverdue }) => isOverdue),
    [false, true, true, false],
  );
});

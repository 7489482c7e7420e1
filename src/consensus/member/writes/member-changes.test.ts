import assert from "node:assert/strict";
import { test } from "node:test";
import { type ErrorName, type Failure, fail } from "../../../wire/proto/index.ts";
import type { ConfChange } from "../../raft/index.ts";
import { MemberChanges } from "./member-changes.ts";

/** Change 1 began at time 0 and was proposed in term 3. Change 2 began at time 10, and waits. */
function fixture() {
  const changes = new MemberChanges({
    timeoutMs: 100,
    timeoutOf: () => fail("timeoutDueToConnectionLost"),
  });
  const results: [bigint, Failure | undefined][] = [];
  const add = (id: bigint, now: number) =>
    changes.add(
      { id } as ConfChange,
      {
        settle: (error) => results.push([id, error && fail(error)]),
        fail: (failure) => results.push([id, failure]),
      },
      now,
    );
  add(1n, 0);
  changes.offer(3, () => undefined);
  assert.equal(changes.hasGathered, false);
  add(2n, 10);
  assert.equal(changes.hasGathered, true);
  return { changes, results, add };
}

const LOST = fail("timeoutDueToLeaderFail");

/** What the two changes get. "stopped" means that the event has left the change waiting. */
const EVENTS: readonly [string, (changes: MemberChanges) => void, ErrorName, ErrorName][] = [
  ["a result", (c) => c.settle(1n, "memberExist"), "memberExist", "stopped"],
  ["the result of another member's change", (c) => c.settle(9n, undefined), "stopped", "stopped"],
  [
    "a refusal by raft",
    (c) => c.offer(3, () => "raft proposal dropped"),
    "stopped",
    "proposalDropped",
  ],
  ["99 ms", (c) => c.expire(99), "stopped", "stopped"],
  ["100 ms", (c) => c.expire(100), "timeoutDueToConnectionLost", "stopped"],
  ["110 ms", (c) => c.expire(110), "timeoutDueToConnectionLost", "contextDeadlineExceeded"],
  ["the same term", (c) => c.failBefore(3, LOST), "stopped", "stopped"],
  ["a new term", (c) => c.failBefore(4, LOST), "timeoutDueToLeaderFail", "stopped"],
  [
    "a snapshot",
    (c) => {
      c.forgetTerms();
      c.failBefore(1, LOST);
    },
    "timeoutDueToLeaderFail",
    "stopped",
  ],
  ["a stalled disk", (c) => c.abandon(fail("diskStalled")), "timeout", "diskStalled"],
];

for (const [what, happen, proposed, waiting] of EVENTS) {
  test(`after ${what}, each change of the members has one fitting result`, () => {
    const { changes, results } = fixture();
    happen(changes);
    changes.failAll(fail("stopped"));
    assert.deepEqual(results.sort(), [
      [1n, fail(proposed)],
      [2n, fail(waiting)],
    ]);
  });
}

test("at most 100 changes wait", () => {
  const { add } = fixture();
  for (let id = 3n; id <= 100n; id++) assert.equal(add(id, 10), undefined);
  assert.equal(add(101n, 10), fail("tooManyRequests"));
});

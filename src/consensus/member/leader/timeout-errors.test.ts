import assert from "node:assert/strict";
import { test } from "node:test";
import { type ErrorName, fail } from "../../../wire/proto/index.ts";
import { Leadership, type LeadershipOptions } from "./leadership.ts";

/** Member 1 of four has known the leader since 5000, and each peer since its time in `linked`. */
const TABLE: readonly [lead: bigint, linked: number[], since: number, ErrorName][] = [
  [2n, [0], 3000, "timeout"],
  [2n, [0], 3001, "timeoutDueToLeaderFail"],
  [2n, [0], 4999, "timeoutDueToLeaderFail"],
  [2n, [0], 5000, "timeout"],
  [2n, [6000, 0, 0], 6000, "timeoutDueToConnectionLost"],
  [2n, [], 6000, "timeoutDueToConnectionLost"],
  [1n, [0, 0], 6000, "timeout"],
  [1n, [0, 7000], 6000, "timeoutDueToConnectionLost"],
  [0n, [], 6000, "timeout"],
];

test("a timeout names the lost leader or connection that may have caused it", () => {
  for (const [lead, linked, since, error] of TABLE) {
    const leadership = new Leadership({
      memberId: 1n,
      electionMs: 1000,
      time: { now: () => 5000 },
      wallMs: () => 5000,
      state: { members: { list: () => [1n, 2n, 3n, 4n].map((id) => ({ id })) } },
      network: { activeSince: (id: bigint) => linked[Number(id) - 2] },
    } as unknown as LeadershipOptions);
    leadership.change({ lead, role: lead === 1n ? "leader" : "follower" });
    assert.equal(leadership.timeoutOf(since), fail(error), `${lead} ${linked} ${since}`);
  }
});

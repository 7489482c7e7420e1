import assert from "node:assert/strict";
import { test } from "node:test";
import type { Message } from "../../../wire/proto/index.ts";
import type { Status } from "../../raft/index.ts";
import { Followers } from "./followers.ts";
import { type Report, withReport } from "./report.ts";
import type { Follower } from "./verdict.ts";

function heardFrom(activity: Report["activity"]): Followers {
  const followers = new Followers({ tickMs: 100, electionMs: 300, roleOf: () => undefined });
  followers.heartbeatAnswered(withReport({ from: 2n } as Message, { activity, delayMs: 0 }));
  return followers;
}

/** A tick of a leader that has 7 entries, of which 5 are committed. */
function tick(followers: Followers, match: number, state = "replicate"): Follower | undefined {
  const progress = new Map([[2n, { match, state, isLearner: false }]]);
  const status = { progress, commit: 5, lastIndex: 7 } as unknown as Status;
  return followers.ticked(status, { activity: "idle", delayMs: 0 })[0];
}

test("a follower counts as starved only if it lacks entries and could store them", () => {
  assert.equal(tick(heardFrom("idle"), 6)?.starvedMs, 100);
  assert.equal(tick(heardFrom("idle"), 7)?.starvedMs, 0);
  assert.equal(tick(heardFrom("busy"), 6)?.starvedMs, 0);
  assert.equal(tick(heardFrom("unknown"), 6)?.starvedMs, 100);
  assert.equal(tick(heardFrom("unknown"), 6, "snapshot")?.starvedMs, 0);
  assert.equal(tick(heardFrom("idle"), 6, "snapshot")?.starvedMs, 100);
});

test("progress restarts the count, and an election timeout of silence ends it", () => {
  const followers = heardFrom("idle");
  assert.deepEqual(
    [5, 5, 6, 6].map((match) => tick(followers, match)?.starvedMs),
    [100, 200, 100, undefined],
  );
});

test("a follower is ahead only if it has an entry that is not committed", () => {
  assert.equal(tick(heardFrom("idle"), 5)?.isAhead, false);
  assert.equal(tick(heardFrom("idle"), 6)?.isAhead, true);
});

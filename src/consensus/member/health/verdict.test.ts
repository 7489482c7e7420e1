import assert from "node:assert/strict";
import { test } from "node:test";
import { type Follower, judgeLeader, type LeaderFacts } from "./verdict.ts";

type Row = readonly [
  claim: string,
  leader: Partial<LeaderFacts>,
  followers: readonly Partial<Follower>[],
  verdict: string,
];

const STUCK = { uncommittedMs: 7000 };
const BLOCKED = { disk: "blocking" } as const;
const HANGING = { disk: "hanging" } as const;
const STARVED = { starvedMs: 7000 };
const BUSY = { activity: "busy" } as const;
const RECEIVING = { needsSnapshot: true };
const WAITING = { ...RECEIVING, ...STARVED };
const LEARNER = { isVoter: false };
const FOLLOWS = { wantsToFollow: true };
const FIT = { fitMs: 10_000 };

/** The followers have the ids 2, 3 and so on. There are three voters, unless a row says otherwise. */
const ROWS: readonly Row[] = [
  ["all is well", {}, [{}, {}], "stay"],

  ["entries reach nobody", STUCK, [STARVED, STARVED], "step down"],
  ["a request could still succeed", { uncommittedMs: 6900 }, [STARVED, STARVED], "stay"],
  ["a follower has advanced lately", STUCK, [STARVED, { starvedMs: 6900 }], "stay"],
  ["the followers wait for their disks", STUCK, [BUSY, BUSY], "stay"],
  ["the followers catch up", STUCK, [{ isAhead: true }, { isAhead: true }], "stay"],
  ["entries miss one, and the other is down", STUCK, [STARVED], "stay"],
  ["entries miss a voter and a learner", STUCK, [STARVED, { ...STARVED, ...LEARNER }], "stay"],
  [
    "entries reach only one of three",
    { ...STUCK, voters: 5 },
    [{ isAhead: true }, STARVED, STARVED],
    "step down",
  ],

  ["its disk blocks", BLOCKED, [{}, BUSY], "transfer to 2,3"],
  ["its disk hangs, and nothing waits", HANGING, [{}, {}], "stay"],
  ["a second disk is stalled", BLOCKED, [{}, { activity: "stalled" }], "stay"],
  ["there are two voters", { ...BLOCKED, voters: 2 }, [{}, LEARNER], "stay"],
  ["two of four voters answer", { ...BLOCKED, voters: 4 }, [{}, {}], "stay"],
  ["three of four answer", { ...BLOCKED, voters: 4 }, [{}, RECEIVING, {}], "transfer to 2,4"],

  ["its lease clock lags", { clockLagMs: 2001 }, [{}, {}], "transfer to 2,3"],
  ["its lease clock has had a hiccup", { clockLagMs: 2000 }, [{}, {}], "stay"],
  ["it is much slower", { clockLagMs: 7000 }, [{}, { delayMs: 2499 }], "transfer to 2,3"],
  ["another is slow, too", { clockLagMs: 7000 }, [{}, { delayMs: 2500 }], "stay"],

  ["a snapshot does not arrive", {}, [{}, WAITING], "transfer to 2 for 3"],
  ["a learner's does not", {}, [{}, {}, { ...WAITING, ...LEARNER }], "transfer to 2,3 for 4"],
  ["a snapshot waits for its disk", HANGING, [{}, RECEIVING], "transfer to 2 for 3"],
  ["a snapshot is arriving", {}, [{}, RECEIVING], "stay"],
  ["entries miss one follower", {}, [{}, STARVED], "stay"],
  ["the successor's disk is as slow", {}, [{ delayMs: 3500 }, WAITING], "stay"],
  ["it has handed over for that before", { offeredFor: new Set([3n]) }, [{}, WAITING], "stay"],
  [
    "a replica's snapshot does not arrive",
    {},
    [{}, {}, { ...WAITING, ...LEARNER, role: "replica" }],
    "stay",
  ],

  ["it is a plain voter", {}, [FIT, FIT], "stay"],
  ["it is a follower", FOLLOWS, [FIT, { fitMs: 9900 }], "yield to 2"],
  ["it is a follower, and a voter is down", FOLLOWS, [FIT], "yield to 2"],
  [
    "no plain voter is fit",
    FOLLOWS,
    [{}, { ...FIT, role: "follower" }, { ...FIT, ...LEARNER }],
    "stay",
  ],
  ["a follower is sending a snapshot", FOLLOWS, [FIT, { ...RECEIVING, ...BUSY }], "stay"],
  ["a follower's disk blocks", { ...FOLLOWS, ...BLOCKED }, [FIT, {}], "transfer to 2,3"],
];

const newFollower = (differences: Partial<Follower>, i: number): Follower => ({
  id: BigInt(i + 2),
  activity: "idle",
  delayMs: 0,
  isVoter: true,
  isAhead: false,
  needsSnapshot: false,
  starvedMs: 0,
  role: undefined,
  fitMs: 0,
  ...differences,
});

for (const [claim, leader, followers, expected] of ROWS) {
  test(`the verdict on a leader is "${expected}" if ${claim}`, () => {
    const facts: LeaderFacts = {
      voters: 3,
      followers: followers.map(newFollower),
      disk: "working",
      uncommittedMs: 0,
      clockLagMs: 0,
      offeredFor: new Set(),
      wantsToFollow: false,
      ...leader,
    };
    const verdict = judgeLeader(facts, { electionMs: 1000, requestTimeoutMs: 7000 });
    const to = "to" in verdict ? ` to ${verdict.to}` : "";
    const receiver = "receiver" in verdict ? ` for ${verdict.receiver}` : "";
    assert.equal(verdict.kind + to + receiver, expected);
  });
}

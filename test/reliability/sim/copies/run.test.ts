import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { GOOD_NETWORK, Network } from "../cluster/network.ts";
import { type Copies, copiesPlan } from "./plan.ts";
import { type CopiesOutcome, runCopies } from "./run.ts";

// For random subsets of the members: npm run suite -- sim --copies

/** By default the only voter goes back while its replica, m2, is cut off, and logs are kept whole. */
function after(steps: Partial<Copies>, snapshotEntries = 1000): Promise<CopiesOutcome> {
  const plan = copiesPlan(1, {
    writesApart: 0,
    lostElections: 0,
    lostWrites: 30,
    cutsLogs: false,
    fates: ["back", "cut off"],
    absentWrites: 1,
    absentElections: 0,
    ...steps,
  });
  const settings = { ...plan.settings, snapshotEntries, snapshotCatchUpEntries: 5 };
  return runCopies({ ...plan, settings, conditions: GOOD_NETWORK });
}

const TERM = /has term \d+ at the leader/;
const DATA = /has other data here/;
const READ = /but the leader is at entry/;
const REUSED = { lostElections: 1 };
const VOTER = { fates: ["back", "down", "back", "back"] } as const;

// Runs before any test begins, because the hooks of the test runner make every promise slow.
const outcomes: Record<string, [CopiesOutcome, RegExp]> = {
  "a replica that has compacted the leader's last entry": [await after({}, 10), TERM],
  "a replica that is ahead in a term that is used again": [await after(REUSED, 10), READ],
  "a replica that is behind in such a term": [await after({ ...REUSED, absentWrites: 40 }), DATA],
  "a replica to which a later leader only appends": [
    await after({ ...REUSED, absentWrites: 40, absentElections: 1 }),
    DATA,
  ],
  "a replica that gets a snapshot": [await after({ absentWrites: 60 }, 10), TERM],
  "a replica that gets a snapshot in a term that is used again": [
    await after({ ...REUSED, absentWrites: 60 }, 10),
    /is another write here/,
  ],
  "a voter that is ahead": [await after(VOTER, 10), TERM],
  "a voter with a later term than the leader": [await after({ ...VOTER, lostElections: 2 }), READ],
};
const CUT = { ...REUSED, cutsLogs: true, absentWrites: 40 };
const cutVoter = await after({ ...CUT, ...VOTER });
const cutReplica = await after({ ...CUT, fates: ["back", "down"] });
// At this distance, the new leader acknowledges a write before the refusal reaches it.
mock.method(Network.prototype, "distanceMs", (...ends: string[]) =>
  ends.includes("m2") ? 100 : 0,
);
const STAYS = { lostElections: 2, fates: ["back", "stays", "back", "back"] } as const;
const lateRefusals = [
  await after({ ...STAYS, absentWrites: 0 }),
  await after({ ...STAYS, absentWrites: 1 }),
];

for (const [who, [{ violations, stopped, mixed }, proof]] of Object.entries(outcomes)) {
  test(`after the others have gone back, ${who} stops alone`, () => {
    assert.deepEqual([violations, mixed], [[], []]);
    assert.deepEqual([...stopped.keys()], ["m2"]);
    assert.match(stopped.get("m2")!.reason, proof);
    assert.match(stopped.get("m2")!.reason, /may hold the only copy of newer writes/);
  });
}

test("a voter whose log is cut at its last entry, in a reused term, is stopped by its state", () => {
  const { violations, stopped } = cutVoter;
  assert.deepEqual([violations, [...stopped.keys()]], [[], ["m2"]]);
  assert.equal(stopped.get("m2")!.part, "state");
  assert.match(stopped.get("m2")!.reason, /may hold the only copy of newer writes/);
});

test("such a replica of a single voter mixes both histories, as the manual says", () => {
  const { violations, stopped, mixed } = cutReplica;
  assert.deepEqual([violations, stopped.size, mixed], [[], 0, ["m2"]]);
});

test("a distant voter whose refusal deposes the new leader is left alone, as the manual says", () => {
  for (const { violations, stopped } of lateRefusals) {
    assert.deepEqual([violations, [...stopped.keys()].toSorted()], [[], ["m1", "m3", "m4"]]);
  }
  const [silent, writing] = lateRefusals;
  assert.equal(writing!.answered, silent!.answered + 1);
});

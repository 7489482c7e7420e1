import assert from "node:assert/strict";
import { test } from "node:test";
import type { StateSummary } from "../ports.ts";
import { judgeState, type StateVerdict } from "./state-verdict.ts";

const own: StateSummary = { index: 9, revision: 5, keys: 1, leases: 2, auth: 3 };
const keys = { ...own, keys: 7 };
const leases = { ...own, leases: 7 };
const auth = { ...own, auth: 7 };
const revision = { ...own, revision: 7 };
const earlier = { ...keys, index: 8 };

type Row = [story: string, voters: number, answers: StateSummary[], verdict: StateVerdict["kind"]];

const OF_VOTER: readonly Row[] = [
  ["it is alone", 1, [], "agreed"],
  ["the other agrees", 2, [own], "agreed"],
  ["the other differs", 2, [keys], "disputed"],
  ["nobody answers", 3, [], "unanswered"],
  ["one agrees", 3, [own], "agreed"],
  ["one agrees and one differs", 3, [keys, own], "agreed"],
  ["one differs and one is silent", 3, [keys], "disputed"],
  ["one differs and one lags", 3, [keys, earlier], "disputed"],
  ["both lag", 3, [earlier, earlier], "unanswered"],
  ["all differ", 3, [keys, leases], "disputed"],
  ["both have other keys", 3, [keys, keys], "outvoted"],
  ["both have other leases", 3, [leases, leases], "outvoted"],
  ["both have other users", 3, [auth, auth], "outvoted"],
  ["both have another revision", 3, [revision, revision], "outvoted"],
  ["only one agrees", 4, [own], "unanswered"],
  ["two stand against two", 4, [own, keys, keys], "disputed"],
  ["two differ and two are silent", 5, [keys, keys], "disputed"],
  ["three stand against two", 5, [own, keys, keys, keys], "outvoted"],
];

const OF_LEARNER: readonly Row[] = [
  ["the voter agrees", 1, [own], "agreed"],
  ["the voter differs", 1, [keys], "disputed"],
  ["only one agrees", 3, [own], "unanswered"],
  ["one agrees and two differ", 3, [own, keys, keys], "outvoted"],
];

for (const [role, rows] of Object.entries({ voter: OF_VOTER, learner: OF_LEARNER })) {
  for (const [story, voters, answers, verdict] of rows) {
    test(`with ${voters} voters, a ${role}'s verdict is "${verdict}" if ${story}`, () => {
      assert.equal(judgeState({ own, isVoter: role === "voter", voters, answers }).kind, verdict);
    });
  }
}

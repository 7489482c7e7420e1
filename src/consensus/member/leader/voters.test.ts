import assert from "node:assert/strict";
import { test } from "node:test";
import { hasQuorum, type VoterOptions } from "./voters.ts";

for (const [voters, majority] of [
  [1, 1],
  [2, 2],
  [3, 2],
  [4, 3],
  [5, 3],
  [6, 4],
] as const) {
  test(`${majority} of ${voters} voters are a quorum, and learners do not count`, () => {
    const members = Array.from({ length: voters + 2 }, (_, i) => ({
      id: BigInt(i + 1),
      isLearner: i >= voters,
    }));
    for (let connected = 1; connected <= voters; connected++) {
      const network = {
        activeSince: (id: bigint) => (id <= connected || id > voters ? 0 : undefined),
      };
      const options = { memberId: 1n, state: { members: { list: () => members } }, network };
      assert.equal(
        hasQuorum(options as unknown as VoterOptions),
        connected >= majority,
        `${connected} connected`,
      );
    }
  });
}

import assert from "node:assert/strict";
import { testWith } from "../../../../test/reliability/sim/scripted/cluster.ts";

testWith({ size: 3, flags: ["--pre-vote=false"] })(
  "a candidate's election does not time out while its requests wait for its own disk",
  async ({ leader, followers, isolate, until, sleep }) => {
    for (const server of followers) server.diskMs = () => 10_000;
    const { term } = leader.member.raftStatus();
    isolate(leader);
    const terms = (): number[] => followers.map(({ member }) => member.raftStatus().term);
    await until(() => terms().includes(term + 1));
    await sleep(4000);
    assert.equal(Math.max(...terms()), term + 1);
  },
);

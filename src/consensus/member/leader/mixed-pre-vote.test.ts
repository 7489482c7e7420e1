import assert from "node:assert/strict";
import { testWith } from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server } from "../../../../test/reliability/sim/scripted/server.ts";

testWith({ size: 3, flags: ["--pre-vote=false"] })(
  "a voter without pre-vote learns the term of one that has it, and is elected (etcd#8501)",
  async ({ leader, followers, isolate, network, clock, sleep, until }) => {
    const [laterTerm, longerLog] = followers as [Server, Server];
    isolate(laterTerm);
    await leader.put("k");
    await sleep(20_000);
    laterTerm.cutPower();
    leader.cutPower();
    network.mendAll();
    laterTerm.flags = ["--pre-vote=true"];
    const begun = clock.now;
    await laterTerm.start();
    await until(() => longerLog.member.leadership.isEstablished);
    assert.ok(clock.now - begun < 6000, `${clock.now - begun} ms without a leader`);
  },
);

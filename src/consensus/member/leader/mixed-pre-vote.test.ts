import assert from "node:assert/strict";
import { testWith } from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server } from "../../../../test/reliability/sim/scripted/server.ts";
import { MESSAGE_TYPE } from "../../../wire/proto/index.ts";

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

for (const isDeaf of [false, true]) {
  testWith({ size: 5 })(
    `a voter without pre-vote that ${isDeaf ? "hears nothing" : "lacks entries"} blocks no election`,
    async ({ leader, followers, clock, sleep, until }) => {
      const [plain, ...others] = followers as [Server, ...Server[]];
      plain.cutPower();
      plain.flags = ["--pre-vote=false"];
      await plain.start();
      await sleep(200);
      plain.drops = (m) => isDeaf || m.type === MESSAGE_TYPE.app;
      if (!isDeaf) await leader.put("k");
      // Its campaigns fail for so long that the others would have their longest timeout.
      for (const other of others) other.drops = (m) => m.type === MESSAGE_TYPE.preVote;
      leader.cutPower();
      await sleep(10_000);
      for (const other of others) other.drops = () => false;
      const dueAt = clock.now + 10_000;
      const isLed = (): boolean => others.some(({ member }) => member.leadership.isEstablished);
      await until(() => isLed() || clock.now > dueAt);
      assert.ok(isLed());
    },
  );
}

testWith({ size: 5 })(
  "a voter without pre-vote blocks no election through the only member that it reaches",
  async ({ leader, followers, isolate, network, clock, sleep, until }) => {
    const [plain, between, ...others] = followers as [Server, Server, ...Server[]];
    plain.cutPower();
    plain.flags = ["--pre-vote=false"];
    await plain.start();
    await sleep(500);
    isolate(plain);
    network.mend(plain.name, between.name);
    network.mend(between.name, plain.name);
    between.drops = (m) => m.from !== plain.id;
    await leader.put("k");
    leader.cutPower();
    await sleep(4000);
    between.drops = () => false;
    const dueAt = clock.now + 30_000;
    const isLed = (): boolean => others.some(({ member }) => member.leadership.isEstablished);
    await until(() => isLed() || clock.now > dueAt);
    assert.ok(isLed());
  },
);

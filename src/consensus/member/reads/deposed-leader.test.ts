import assert from "node:assert/strict";
import { testWith } from "../../../../test/reliability/sim/scripted/cluster.ts";
import { MESSAGE_TYPE, type Message, RPC } from "../../../wire/proto/index.ts";

testWith({ size: 5 })("a deposed leader gives no read index in the next term", async (cluster) => {
  const { leader, follower, sleep } = cluster;
  const term = leader.member.raftStatus().term + 1;
  const held: Message[] = [];
  const answers: Message[] = [];
  leader.drops = (m) => m.type === MESSAGE_TYPE.heartbeatResp && held.push(m) > 0;
  follower.drops = (m) => {
    if (m.type === MESSAGE_TYPE.readIndexResp && m.term === term) answers.push(m);
    return false;
  };
  const read = follower.call(RPC.KV.Range, { key: Uint8Array.of(1) });
  await sleep(50);
  leader.drops = () => false;
  // The confirmation and the news of the next term arrive in one pass.
  for (const m of [...held, { ...held[0]!, term }]) leader.inbox.receive(m);
  await sleep(20);
  assert.equal(answers.length, 0);
  await read;
});

import assert from "node:assert/strict";
import { clusterTest } from "../../../../test/reliability/sim/scripted/cluster.ts";
import { MESSAGE_TYPE, type Message } from "../../../wire/proto/index.ts";

clusterTest(
  "a read takes no index that was meant for an earlier process with the same wall clock",
  async ({ leader, follower, sleep }) => {
    const late: Message[] = [];
    const isIndex = (m: Message): boolean => m.type === MESSAGE_TYPE.readIndexResp;
    const restart = async (): Promise<void> => {
      follower.cutPower();
      await follower.start();
      await sleep(200);
    };
    follower.wallMs = () => Date.UTC(2030, 0);
    await leader.put("k", "old");
    await restart();
    follower.drops = (m) => {
      if (isIndex(m)) late.push(m);
      return false;
    };
    for (let i = 0; i < 20; i++) await follower.list();
    await restart();

    follower.drops = (m) => m.type === MESSAGE_TYPE.app || (isIndex(m) && !late.includes(m));
    await leader.put("k", "new");
    const read = follower.list();
    await sleep(5);
    assert.ok(late.length >= 20);
    for (const m of late) follower.inbox.receive(m);
    await sleep(50);
    follower.drops = () => false;
    assert.deepEqual(await read, ["k=new"]);
  },
);

import assert from "node:assert/strict";
import { type Slices, textToBytes as bytes } from "../../../common/base/index.ts";
import { RPC } from "../../../wire/proto/index.ts";
import { OWNER, testWith } from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server } from "../../../../test/reliability/sim/scripted/server.ts";

const slicedTest = testWith({ hasShortSlices: true });
const TURNS_MAX = 3000;

/** Asserts that `work` ends within `TURNS_MAX` turns, while long reads take all their places. */
async function passesLists({ member }: Server, work: () => Promise<unknown>): Promise<void> {
  let turns = 0;
  function* list(): Slices<void> {
    while (turns++ < TURNS_MAX) yield;
  }
  for (let i = 0; i < 4; i++) member.spawn(member.slicer.run(list()));
  while (turns < 100) await member.nextTurn();
  await work();
  assert.ok(turns < TURNS_MAX, "the work has waited for the end of a list");
}

slicedTest("a watcher catches up beside long lists", async ({ leader }) => {
  for (let i = 0; i < 30; i++) await leader.put("k");
  await passesLists(leader, async () => {
    const createRequest = { key: bytes("k"), startRevision: 1 };
    const call = leader.open(RPC.Watch.Watch, { createRequest });
    while (call.isOpen && call.answers.length < 2) await leader.member.nextTurn();
    assert.equal(call.answers[1]!.events.length, 30);
  });
});

slicedTest("a lock with many waiters is handed over beside long lists", async (cluster) => {
  const { leader, sleep } = cluster;
  const request = { name: bytes("l") };
  const { key } = await leader.call(RPC.Lock.Lock, request);
  const waiters = Array.from({ length: 30 }, () => leader.open(RPC.Lock.Lock, request));
  await sleep(500);
  await passesLists(leader, async () => {
    await leader.call(RPC.Lock.Unlock, { key });
    await waiters[0]!.over;
    assert.equal(waiters[0]!.outcome, "ok");
  });
});

slicedTest("a long txn under a policy, and a renewal of its keys, pass lists", async (cluster) => {
  const { leader } = cluster;
  const { ID } = await leader.call(RPC.Lease.LeaseGrant, { TTL: 60 });
  await cluster.setPolicy("own", { prefix: "own/", maxKeys: 100 });
  await cluster.enableAuth();
  const success = Array.from({ length: 20 }, (_, i) => ({
    requestPut: { key: bytes(`own/${i}`), lease: ID },
  }));
  await passesLists(leader, async () => {
    await leader.call(RPC.KV.Txn, { success }, OWNER);
    const call = leader.open(RPC.Lease.LeaseKeepAlive, { ID }, OWNER);
    while (call.isOpen && call.answers.length === 0) await leader.member.nextTurn();
    assert.equal(call.answers[0]!.TTL, 60);
  });
});

import assert from "node:assert/strict";
import { RPC } from "../../wire/proto/index.ts";
import { testWith } from "../../../test/reliability/sim/scripted/cluster.ts";

testWith({ size: 3, flags: ["--auto-compaction-retention=2s"] })(
  "the leader alone compacts the old history",
  async ({ leader, follower, sleep }) => {
    await leader.put("a");
    const revision = await leader.put("a");
    await sleep(1900);
    assert.ok(follower.member.state.store.compactedRevision < revision);
    await sleep(3000);
    assert.equal(follower.member.state.store.compactedRevision, revision);
    assert.deepEqual(
      [leader, follower].map((one) => one.logged("starting auto periodic compaction").length > 0),
      [true, false],
    );
  },
);

for (const [flags, isChecked] of [
  [["--corrupt-check-time=1s"], true],
  [["--compact-hash-check-time=1s", "--feature-gates=CompactHashCheck=true"], true],
  [["--compact-hash-check-time=1s"], false],
] as const) {
  testWith({ size: 3, flags })(
    `with ${flags.join(" ")}, a wrong hash raises ${isChecked ? "an" : "no"} alarm`,
    async ({ leader, follower, sleep }) => {
      const hashKv = follower.inbox.hashKv.bind(follower.inbox);
      follower.inbox.hashKv = async (revision) => {
        const reply = await hashKv(revision);
        return reply.kind === "value" ? { ...reply, value: { ...reply.value, hash: 1 } } : reply;
      };
      await leader.call(RPC.KV.Compact, { revision: await leader.put("a") });
      await leader.put("a");
      await sleep(2500);
      const alarms = leader.member.state.alarms.list().map(({ memberID }) => memberID);
      assert.deepEqual(alarms, isChecked ? [follower.id] : []);
    },
  );
}

testWith({ flags: ["--backend-batch-interval=10s", "--backend-batch-limit=50"] })(
  "the page file is committed after its interval or its number of changes",
  async ({ leader, sleep }) => {
    const { db } = leader.member;
    await leader.put("a");
    await sleep(5000);
    assert.ok(db.pendingOperations > 0);
    await sleep(5100);
    assert.equal(db.pendingOperations, 0);
    const pending: number[] = [];
    for (let i = 0; i < 60; i++) {
      await Promise.all([leader.put("a"), sleep(5)]);
      pending.push(db.pendingOperations);
    }
    assert.equal(Math.max(...pending), 49);
  },
);

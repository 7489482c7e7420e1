import assert from "node:assert/strict";
import { textToBytes as bytes } from "../../../common/base/index.ts";
import { prefixRange, RPC } from "../../../wire/proto/index.ts";
import type { Method } from "../../../../test/reliability/sim/scripted/call.ts";
import { serverTest, testWith } from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server } from "../../../../test/reliability/sim/scripted/server.ts";

const { KV } = RPC;
const key = bytes("k");
const ALL = prefixRange(bytes(""));
const reads = (count: number) => Array.from({ length: count }, () => ({ requestRange: { key } }));
const putOf = (length: number) => ({ key, value: new Uint8Array(length) });

type Row = readonly [method: keyof typeof KV, request: object, outcome: string];

async function assertOutcomes(server: Server, rows: readonly Row[]): Promise<void> {
  for (const [i, [name, request, outcome]] of rows.entries()) {
    assert.equal(
      await server.outcome(KV[name] as Method<object, object>, request),
      outcome,
      `row ${i}: ${name}`,
    );
  }
}

for (const hasShortSlices of [false, true]) {
  const limited = testWith({
    hasShortSlices,
    flags: ["--max-txn-ops=3", "--max-request-bytes=1000"],
  });
  limited(
    `bad requests and reads stay out of the log${hasShortSlices ? ", in slices" : ""}`,
    async ({ leader }) => {
      const index = leader.member.committedIndex;
      await assertOutcomes(leader, [
        ["Put", {}, "emptyKey"],
        ["Put", { ...putOf(1), ignoreValue: true }, "valueProvided"],
        ["Put", { key, lease: 1n, ignoreLease: true }, "leaseProvided"],
        ["Put", putOf(1000), "requestTooLarge"],
        ["DeleteRange", {}, "emptyKey"],
        ["Range", {}, "emptyKey"],
        ["Range", { key, sortOrder: 9 }, "invalidSortOption"],
        ["Range", { key, revision: 2 }, "futureRev"],
        ["Txn", { success: reads(3), failure: reads(3) }, "ok"],
        ["Txn", { success: reads(4) }, "tooManyOps"],
        ["Txn", { failure: reads(4) }, "tooManyOps"],
        ["Txn", { success: [{ requestPut: { key } }, { requestPut: { key } }] }, "duplicateKey"],
        ["Txn", { success: [{ requestPut: putOf(1000) }] }, "requestTooLarge"],
        ["Txn", { success: [{ requestRange: { key, revision: 2 } }] }, "futureRev"],
      ]);
      assert.equal(leader.member.committedIndex, index);
      await assertOutcomes(leader, [["Put", putOf(950), "ok"]]);
    },
  );
}

serverTest(
  "without memory, only small reads and requests that free some are served",
  async ({ leader }) => {
    await leader.put("k");
    await leader.call(RPC.Lease.LeaseGrant, { ID: 1n, TTL: 60 });
    leader.memory.leave(0);
    await assertOutcomes(leader, [
      ["Put", { key }, "tooManyRequests"],
      ["Txn", { success: [{ requestPut: { key } }] }, "tooManyRequests"],
      ["Range", ALL, "tooManyRequests"],
      ["Range", { ...ALL, countOnly: true }, "ok"],
      ["Range", { key }, "ok"],
      ["DeleteRange", ALL, "ok"],
      ["Compact", { revision: 2 }, "ok"],
    ]);
    assert.equal(await leader.outcome(RPC.Lease.LeaseGrant, { TTL: 60 }), "tooManyRequests");
    assert.equal(await leader.outcome(RPC.Lease.LeaseRevoke, { ID: 1n }), "ok");
    assert.equal(await leader.outcome(RPC.History.Changes, { key }), "tooManyRequests");
    assert.equal(await leader.outcome(RPC.Policies.Check, { key }), "tooManyRequests");
    const watch = leader.open(RPC.Watch.Watch, { createRequest: { key } });
    assert.match(watch.answers[0]!.cancelReason, /too many requests/);
  },
);

for (const [method, request] of [
  [KV.Put, { key }],
  [KV.Txn, { success: [{ requestPut: { key } }] }],
  [RPC.Lease.LeaseGrant, { TTL: 60 }],
] as [Method<object, object>, object][]) {
  testWith({ flags: ["--quota-backend-bytes=1"] })(
    `${method.path} above the quota only raises the alarm`,
    async ({ leader }) => {
      const index = leader.member.committedIndex;
      assert.equal(await leader.outcome(method, request), "noSpace");
      assert.equal(leader.member.committedIndex, index + 1);
      assert.ok(leader.member.state.alarms.hasNoSpace);
    },
  );
}

serverTest("a physical compaction is answered when its records are gone", async ({ leader }) => {
  for (const value of "abc") await leader.put("k", value);
  leader.diskMs = () => 20;
  const physical = leader.open(KV.Compact, { revision: 4, physical: true });
  await leader.put("later");
  assert.equal(physical.outcome, "open");
  await physical.over;
  assert.equal(physical.answers[0]!.header!.revision, 4);
  assert.equal(leader.member.metrics.storage.compactedKeys, 2);
  await assertOutcomes(leader, [
    ["Range", { key, revision: 3 }, "compacted"],
    ["Range", { key, revision: 4 }, "ok"],
    ["Compact", { revision: 4, physical: true }, "compacted"],
    ["Compact", { revision: 6, physical: true }, "futureRev"],
  ]);
});

testWith({ hasShortSlices: true })(
  "a txn that reads in slices sees one revision, also through a compaction",
  async ({ leader, sleep }) => {
    await leader.put("k", "old");
    const txns = [];
    for (let i = 0; i < 10; i++) {
      txns.push(leader.call(KV.Txn, { success: reads(40) }));
      await leader.call(KV.Compact, { revision: await leader.put("k", `${i}`) });
      await sleep(1);
    }
    for (const { header, responses } of await Promise.all(txns)) {
      assert.deepEqual(
        responses.map(({ responseRange }) => responseRange!.kvs[0]!.modRevision),
        Array(40).fill(header!.revision),
      );
    }
  },
);

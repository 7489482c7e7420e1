/** Values that nobody has defined, in requests and in flags. */
import assert from "node:assert/strict";
import type { Method } from "../../../../test/reliability/sim/scripted/call.ts";
import { serverTest, testWith } from "../../../../test/reliability/sim/scripted/cluster.ts";
import { textToBytes } from "../../../common/base/index.ts";
import { api, type Init, RPC } from "../../../wire/proto/index.ts";

const key = textToBytes("a");

for (const odd of [99, -1]) {
  serverTest(
    `the enum value ${odd} is refused or has no effect, and the member goes on`,
    async ({ leader }) => {
      const answer = async <Q, R>(method: Method<Q, R>, request: Init<Q>): Promise<string> =>
        (await leader.open(method, request).over).message;
      leader.open(RPC.Watch.Watch, { createRequest: { key, filters: [odd] } });
      await leader.put("a");
      const invalid = "etcdserver: invalid sort option";
      for (const range of [
        { key, sortOrder: odd },
        { key, sortTarget: odd },
      ]) {
        assert.equal(await answer(RPC.KV.Range, range), invalid);
        assert.equal(await answer(RPC.KV.RangeStream, range), invalid);
        assert.equal(await answer(RPC.KV.Txn, { success: [{ requestRange: range }] }), invalid);
      }
      const compare = [
        { key, result: odd },
        { key, target: odd },
      ];
      assert.equal(await answer(RPC.KV.Txn, { compare, success: [{ requestPut: { key } }] }), "");
      assert.match(await answer(RPC.Maintenance.Downgrade, { action: odd }), /unknown method/);
      await answer(RPC.Maintenance.Alarm, {
        action: odd,
        alarm: api.ALARM_TYPE.NOSPACE,
        memberID: leader.id,
      });
      await answer(RPC.Maintenance.Alarm, {
        action: api.ALARM_ACTION.ACTIVATE,
        alarm: odd,
        memberID: leader.id,
      });
      await leader.call(RPC.Maintenance.Status, {});
      assert.equal(await leader.outcome(RPC.KV.Put, { key }), "ok");
    },
  );
}

testWith({ flags: ["--auto-compaction-retention=-1h"] })(
  "a negative retention starts no loop of compactions (GHSA-pm3m-32r3-7mfh)",
  async ({ leader }, t) => {
    await leader.stop();
    const sleep = t.mock.method(leader.time, "sleep");
    await leader.start();
    await leader.put("a");
    await leader.stop();
    assert.ok(sleep.mock.callCount() > 0);
    assert.ok(sleep.mock.calls.every(({ arguments: [ms] }) => ms >= 0));
  },
);

serverTest("a txn of many slices is checked and applied as a short one is", async ({ leader }) => {
  const nested = Array.from({ length: 60 }, (_, i) => ({
    requestTxn: {
      success: Array.from({ length: 60 }, (_, j) => ({ requestPut: { key: Uint8Array.of(i, j) } })),
    },
  }));
  const answerWith = async (last: Init<api.RequestOp>) =>
    (await leader.open(RPC.KV.Txn, { success: [...nested, last] }).over).message;
  let tooDeep: Init<api.RequestOp> = {};
  for (let i = 0; i <= 1000; i++) tooDeep = { requestTxn: { success: [tooDeep] } };
  assert.match(await answerWith(tooDeep), /error unmarshalling request/);
  assert.match(await answerWith({ requestPut: { key: Uint8Array.of(7, 7) } }), /duplicate key/);
  assert.equal(await answerWith({ requestPut: { key } }), "");
});

serverTest("a member cannot have thousands of URLs", async ({ leader }) => {
  const peerURLs = Array.from({ length: 2000 }, (_, i) => `unix:none${i}:1`);
  const add = leader.open(RPC.Cluster.MemberAdd, { peerURLs });
  assert.match((await add.over).message, /member URLs are invalid/);
});

testWith({ flags: ["--max-txn-ops=1000"] })(
  "a refused txn that is too deep for the log's text does not stop the member",
  async ({ leader }) => {
    let txn: Init<api.TxnRequest> = { success: [{ requestPut: { key, lease: 7n } }] };
    for (let i = 0; i < 600; i++) txn = { success: [{ requestTxn: txn }] };
    const call = leader.open(RPC.KV.Txn, txn);
    assert.match((await call.over).message, /lease not found/);
    assert.equal(await leader.outcome(RPC.KV.Put, { key }), "ok");
  },
);

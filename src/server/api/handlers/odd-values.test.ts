/** Values that nobody has defined, in requests and in flags. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { freshDir } from "../../../../test/lib/processes.ts";
import { textToBytes } from "../../../common/base/index.ts";
import { api, type Init, type Schema } from "../../../wire/proto/index.ts";
import { HOST, TestServer } from "../../serve/testkit.ts";

const key = textToBytes("a");

for (const odd of [99, -1]) {
  test(`the enum value ${odd} is refused or has no effect, and the member goes on`, async (t) => {
    const server = await TestServer.start(freshDir());
    t.after(() => server.stop());
    const answer = async <Q>(path: string, schema: Schema<Q>, request: Init<Q>): Promise<string> =>
      (await server.begin(`/etcdserverpb.${path}`, [schema, request]).over).message;
    server.begin("/etcdserverpb.Watch/Watch", [
      api.WatchRequest,
      { createRequest: { key, filters: [odd] } },
    ]);
    await server.put("a");
    const invalid = "etcdserver: invalid sort option";
    for (const range of [
      { key, sortOrder: odd },
      { key, sortTarget: odd },
    ]) {
      assert.equal(await answer("KV/Range", api.RangeRequest, range), invalid);
      assert.equal(await answer("KV/RangeStream", api.RangeRequest, range), invalid);
      assert.equal(
        await answer("KV/Txn", api.TxnRequest, { success: [{ requestRange: range }] }),
        invalid,
      );
    }
    const compare = [
      { key, result: odd },
      { key, target: odd },
    ];
    assert.equal(
      await answer("KV/Txn", api.TxnRequest, { compare, success: [{ requestPut: { key } }] }),
      "",
    );
    assert.match(
      await answer("Maintenance/Downgrade", api.DowngradeRequest, { action: odd }),
      /unknown method/,
    );
    await server.alarm(odd, api.ALARM_TYPE.NOSPACE);
    await server.alarm(api.ALARM_ACTION.ACTIVATE, odd);
    await server.status();
    assert.equal(await server.put("a"), "done");
  });
}

test("a negative retention starts no loop of compactions (GHSA-pm3m-32r3-7mfh)", async (t) => {
  const sleep = t.mock.method(HOST.time, "sleep");
  const server = await TestServer.start(freshDir(), ["--auto-compaction-retention=-1h"]);
  await server.put("a");
  await server.stop();
  assert.ok(sleep.mock.calls.every(({ arguments: [ms] }) => ms >= 0));
});

test("a txn of many slices is checked and applied as a short one is", async (t) => {
  const server = await TestServer.start(freshDir());
  t.after(() => server.stop());
  const nested = Array.from({ length: 60 }, (_, i) => ({
    requestTxn: {
      success: Array.from({ length: 60 }, (_, j) => ({ requestPut: { key: Uint8Array.of(i, j) } })),
    },
  }));
  const answerWith = async (last: Init<api.RequestOp>) =>
    (
      await server.begin("/etcdserverpb.KV/Txn", [api.TxnRequest, { success: [...nested, last] }])
        .over
    ).message;
  let tooDeep: Init<api.RequestOp> = {};
  for (let i = 0; i <= 1000; i++) tooDeep = { requestTxn: { success: [tooDeep] } };
  assert.match(await answerWith(tooDeep), /error unmarshalling request/);
  assert.match(await answerWith({ requestPut: { key: Uint8Array.of(7, 7) } }), /duplicate key/);
  assert.equal(await answerWith({ requestPut: { key } }), "");
});

test("a member cannot have thousands of URLs", async (t) => {
  const server = await TestServer.start(freshDir());
  t.after(() => server.stop());
  const peerURLs = Array.from({ length: 2000 }, (_, i) => `unix:none${i}:1`);
  const add = server.begin("/etcdserverpb.Cluster/MemberAdd", [api.MemberAddRequest, { peerURLs }]);
  assert.match((await add.over).message, /member URLs are invalid/);
});

test("a refused txn that is too deep for the log's text does not stop the member", async (t) => {
  const server = await TestServer.start(freshDir(), ["--max-txn-ops=1000"]);
  t.after(() => server.stop());
  let txn: Init<api.TxnRequest> = { success: [{ requestPut: { key, lease: 7n } }] };
  for (let i = 0; i < 600; i++) txn = { success: [{ requestTxn: txn }] };
  const call = server.begin("/etcdserverpb.KV/Txn", [api.TxnRequest, txn]);
  assert.match((await call.over).message, /lease not found/);
  assert.equal(await server.put("a"), "done");
});

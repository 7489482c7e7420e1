import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { api, CODE, encodeMessage, type Init, RPC } from "../../../wire/proto/index.ts";
import { Watch } from "../../recipes/index.ts";
import { type Client, cluster, kv, maintenance } from "../index.ts";
import { fakeClient, watchAnswer } from "../testkit.ts";

const key = Uint8Array.of(1);
const header = { revision: 1 };
const EMPTY = new Uint8Array(0);
/** A field that announces five bytes, and has none. */
const TRUNCATED = Uint8Array.of(0x0a, 5);

/** A client whose server sends `reply` to every call and on every stream. */
function answering(t: TestContext, reply: Uint8Array): Client {
  const client = fakeClient({ unary: () => reply, stream: (_, stream) => stream.answer(reply) });
  t.after(() => client.close());
  return client;
}

const refusal = ({ path }: { path: string }, fault: string) => ({
  code: CODE.internal,
  message: new RegExp(`^the reply to ${path} ${fault}`),
});

test("an empty reply is refused with the method and the missing part", async (t) => {
  const client = answering(t, EMPTY);
  for (const [method, part] of [
    [kv.range, "RangeResponse.header"],
    [kv.put, "PutResponse.header"],
    [kv.deleteRange, "DeleteRangeResponse.header"],
    [kv.txn, "TxnResponse.header"],
    [maintenance.status, "StatusResponse.header"],
    [cluster.memberAdd, "MemberAddResponse.member"],
  ] as const) {
    const call = client.call<unknown, unknown>(method, {});
    await assert.rejects(call, refusal(method, `lacks etcdserverpb.${part}`));
  }
});

test("replies that etcd sends without a header are accepted", async (t) => {
  const client = answering(t, EMPTY);
  await client.call(maintenance.defragment, {});
  await client.call(maintenance.moveLeader, {});
  for (const method of [maintenance.snapshot, kv.rangeStream, RPC.Watch.Watch]) {
    const stream = await client.stream<unknown, unknown>(method);
    assert.notEqual(await stream.next(), undefined);
  }
});

test("a reply that cannot be decoded is refused, also in a namespace and a stream", async (t) => {
  const plain = answering(t, TRUNCATED);
  for (const client of [plain, plain.namespaced(key)]) {
    await assert.rejects(client.call(kv.put, { key }), refusal(kv.put, "cannot be decoded: ."));
    const stream = await client.stream(kv.rangeStream);
    await assert.rejects(stream.next(), refusal(kv.rangeStream, "cannot be decoded: ."));
    await assert.rejects(stream.next(), { code: CODE.canceled });
  }
});

test("a transaction needs a response for each operation of the branch that ran", async (t) => {
  const responses = [{ responseTxn: { succeeded: true } }];
  const client = answering(t, encodeMessage(api.TxnResponse, { header, responses }));
  const success = [{ requestPut: { key } }];
  await client.call(kv.txn, { success, failure: [{ requestTxn: {} }] });
  for (const failure of [success, [{ requestTxn: { success } }]]) {
    const call = client.call(kv.txn, { failure });
    await assert.rejects(call, refusal(kv.txn, "lacks the responsePut"));
  }
});

test("a transaction that deletes may have one response of either kind, as from kine", async (t) => {
  const [get, del] = [{ requestRange: { key } }, { requestDeleteRange: { key } }];
  const guarded = { compare: [{ key }], success: [del], failure: [get] };
  const call = (request: Init<api.TxnRequest>, reply: Init<api.TxnResponse>) =>
    answering(t, encodeMessage(api.TxnResponse, { header, ...reply })).call(kv.txn, request);
  for (const responses of [[{ responseRange: {} }], [{ responseDeleteRange: {} }]]) {
    await call({ success: [get, del] }, { succeeded: true, responses });
    for (const succeeded of [true, false]) await call(guarded, { succeeded, responses });
  }
  await assert.rejects(call(guarded, {}), refusal(kv.txn, "lacks the responseRange"));
});

test("a page that announces more keys needs a key to go on from", async (t) => {
  const client = answering(t, encodeMessage(api.RangeResponse, { header, more: true }));
  await assert.rejects(client.call(kv.range, { key }), refusal(kv.range, "lacks keys"));
});

test("a watch fails at an event without its pair, and does not resume", async (t) => {
  const client = answering(t, watchAnswer({ header, events: [{}] }));
  const streams = t.mock.method(client, "stream");
  const first = new Watch(client, { key }, { signal: t.signal })[Symbol.asyncIterator]().next();
  await assert.rejects(first, refusal(RPC.Watch.Watch, "lacks mvccpb.Event.kv"));
  assert.equal(streams.mock.callCount(), 1);
});

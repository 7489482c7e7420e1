import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { bytesToText, concatBytes, SLICE, textToBytes } from "../../../common/base/index.ts";
import { POLICY_LIMITS, policyKey, ruleOfRefusal } from "../../../wire/policy/index.ts";
import {
  api,
  decodeMessage,
  encodeMessage,
  type Init,
  prefixRange,
  type Schema,
} from "../../../wire/proto/index.ts";
import { freshDir } from "../../../../test/lib/processes.ts";
import { until } from "../../../../test/lib/until.ts";
import { FakeCall } from "../testkit.ts";
import { TestServer } from "../../serve/testkit.ts";

const KIB = 1024;
const bytes = textToBytes;
const putOp = (key: string, size = 1) => ({
  requestPut: { key: bytes(key), value: new Uint8Array(size) },
});
const deleteOp = (prefix: string) => ({ requestDeleteRange: prefixRange(bytes(prefix)) });

/** A server, and calls that result in "ok", the rule that refused, or the text of another error. */
async function start(t: TestContext, dir = freshDir(), flags: string[] = []) {
  const server = await TestServer.start(dir, flags);
  t.after(() => server.stop());
  const verdict = (message: string): string => ruleOfRefusal(message)?.rule ?? (message || "ok");
  const send = async <Q>(path: string, schema: Schema<Q>, request: Init<Q>): Promise<string> =>
    verdict((await server.begin(path, [schema, request]).over).message);
  const ask = async <Q, R>(path: string, request: [Schema<Q>, Init<Q>], reply: Schema<R>) => {
    const call = server.begin(path, request);
    assert.equal((await call.over).message, "");
    return decodeMessage(reply, concatBytes(call.sent));
  };
  const list = async () => {
    const request: [Schema<api.PolicyListRequest>, object] = [api.PolicyListRequest, {}];
    return (await ask("/quordpb.Policies/List", request, api.PolicyListResponse)).policies;
  };
  const put = (request: Init<api.PutRequest>) =>
    send("/etcdserverpb.KV/Put", api.PutRequest, request);
  const counted = () =>
    until(() => server.api.policies.list().every(({ enforced }) => !enforced?.meter.isStale));
  return {
    server,
    send,
    list,
    counted,
    put,
    write: (key: string, size = 1) => put(putOp(key, size).requestPut),
    remove: (prefix: string) =>
      send("/etcdserverpb.KV/DeleteRange", api.DeleteRangeRequest, prefixRange(bytes(prefix))),
    txn: (request: Init<api.TxnRequest>) => send("/etcdserverpb.KV/Txn", api.TxnRequest, request),
    compact: () => {
      const revision = server.member.state.store.currentRevision;
      return send("/etcdserverpb.KV/Compact", api.CompactionRequest, { revision });
    },
    usage: (prefix: string, depth: number) => {
      const request = { prefix: bytes(prefix), depth };
      return ask("/quordpb.Insight/Usage", [api.UsageRequest, request], api.UsageResponse);
    },
    setPolicy: async (name: string, fields: object) => {
      const value = bytes(JSON.stringify({ version: 1, ...fields }));
      assert.equal(await put({ key: policyKey(name), value }), "ok");
      await counted();
    },
  };
}

test("a writer of one key is stopped without an alarm, and goes on after a compaction", async (t) => {
  const s = await start(t, freshDir(), [`--quota-backend-bytes=${8 * KIB * KIB}`]);
  await s.setPolicy("shop", { prefix: "shop/", maxBytes: "1MiB" });
  for (let i = 0; i < 10; i++) assert.equal(await s.write("shop/a", 100 * KIB), "ok");
  for (let i = 0; i < 100; i++) assert.equal(await s.write("shop/a", 100 * KIB), "maxBytes");
  assert.equal(await s.put({ key: bytes("shop/a"), ignoreValue: true }), "maxBytes");
  assert.equal(await s.write("other/a", 100 * KIB), "ok");
  assert.equal(await s.server.alarm(0, 0), "");
  assert.equal(await s.compact(), "ok");
  assert.equal(await s.write("shop/a", 100 * KIB), "ok");
  assert.equal((await s.list())[0]!.violations, 101);
});

test("writes at the same time fill a prefix exactly", async (t) => {
  const s = await start(t);
  await s.setPolicy("shop", { prefix: "shop/", maxKeys: 50 });
  const verdicts = await Promise.all(Array.from({ length: 200 }, (_, i) => s.write(`shop/${i}`)));
  assert.equal(verdicts.filter((one) => one === "ok").length, 50);
  assert.equal(verdicts.filter((one) => one === "maxKeys").length, 150);
});

test("writers of the same new key are not refused for the room that the others reserve", async (t) => {
  const s = await start(t);
  await s.setPolicy("shop", { prefix: "shop/", maxKeys: 1 });
  const verdicts = await Promise.all(Array.from({ length: 20 }, () => s.write("shop/a")));
  assert.deepEqual(new Set(verdicts), new Set(["ok"]));
});

test("a txn counts with its costlier branch, and its deletes make room for its keys", async (t) => {
  const s = await start(t);
  await s.setPolicy("shop", { prefix: "shop/", maxKeys: 2 });
  const [a, b, c] = [putOp("shop/a"), putOp("shop/b"), putOp("shop/c")];
  assert.equal(await s.txn({ success: [a], failure: [a, b, c] }), "maxKeys");
  assert.equal(await s.txn({ success: [a, { requestTxn: { failure: [b, c] } }] }), "maxKeys");
  assert.equal(await s.txn({ success: [a, b], failure: [c] }), "ok");
  assert.equal(await s.txn({ success: [deleteOp("shop/a"), c] }), "ok");
});

test("maxDelete counts only the keys of its prefix, and never stops the end of a lease", async (t) => {
  const s = await start(t);
  await s.send("/etcdserverpb.Lease/LeaseGrant", api.LeaseGrantRequest, { ID: 7n, TTL: 100 });
  for (const key of ["a/1", "a/2", "a/3", "shop/1", "shop/2", "shop/3", "z"]) {
    await s.put({ key: bytes(key), lease: 7n });
  }
  await s.setPolicy("shop", { prefix: "shop/", maxDelete: 2 });
  assert.equal(await s.remove(""), "maxDelete");
  assert.equal(await s.remove("sh"), "maxDelete");
  assert.equal(await s.txn({ success: ["shop/1", "shop/2", "shop/3"].map(deleteOp) }), "maxDelete");
  const range = { key: bytes("a"), rangeEnd: bytes("shop/3") };
  assert.equal(await s.send("/etcdserverpb.KV/DeleteRange", api.DeleteRangeRequest, range), "ok");
  await s.setPolicy("shop", { prefix: "shop/", maxDelete: 0 });
  assert.equal(await s.remove("shop/"), "maxDelete");
  const revoke = "/etcdserverpb.Lease/LeaseRevoke";
  assert.equal(await s.send(revoke, api.LeaseRevokeRequest, { ID: 7n }), "ok");
  assert.equal((await s.list())[0]!.keys, 0);
});

test("a rollback keeps the limits", async (t) => {
  const s = await start(t);
  for (const key of ["shop/a", "shop/b"]) await s.write(key);
  await s.setPolicy("shop", { prefix: "shop/", maxDelete: 1 });
  const rollback = (toRevision: number) =>
    s.send("/quordpb.History/Rollback", api.RollbackRequest, {
      ...prefixRange(bytes("shop/")),
      toRevision,
    });
  assert.equal(await rollback(1), "maxDelete");
  assert.equal(await rollback(2), "ok");
});

test("policies nest, and one that only warns counts and refuses nothing", async (t) => {
  const s = await start(t);
  await s.setPolicy("all", { prefix: "shop/", maxKeys: 2 });
  await s.setPolicy("carts", { prefix: "shop/carts/", maxKeys: 1, mode: "warn" });
  const verdicts = [];
  for (const name of "abc") verdicts.push(await s.write(`shop/carts/${name}`));
  assert.deepEqual(verdicts, ["ok", "ok", "maxKeys"]);
  assert.deepEqual(
    (await s.list()).map((one) => one.violations),
    [1, 1],
  );
});

test("no policy prevents its own change, and a broken one is refused with the cause", async (t) => {
  const s = await start(t);
  await s.setPolicy("all", { prefix: "", maxBytes: 0, maxDelete: 0 });
  assert.equal(await s.write("a"), "maxBytes");
  await s.setPolicy("other", { prefix: "b" });
  const key = policyKey("all");
  const value = bytes('{"version":1,"prefix":"","maxkeys":1}');
  assert.match(await s.put({ key, value }), /policy all is not valid: the field "maxkeys"/);
  assert.match(await s.txn({ failure: [{ requestPut: { key, value } }] }), /is not valid/);
  assert.match(await s.put({ key: policyKey("a\n"), value }), /policy "a\\n" is not valid: a name/);
  assert.equal(await s.send("/etcdserverpb.KV/DeleteRange", api.DeleteRangeRequest, { key }), "ok");
  assert.equal(await s.write("a"), "ok");
});

test("several policies of one txn hold, also from the first request after a restart", async (t) => {
  const dir = freshDir();
  const before = await start(t, dir);
  const value = (prefix: string) => bytes(JSON.stringify({ version: 1, prefix, maxDelete: 0 }));
  const puts = ["a", "b"].map((name) => ({
    requestPut: { key: policyKey(name), value: value(name) },
  }));
  await before.txn({ success: [...puts, putOp("b")] });
  await until(() => before.server.api.policies.size === 2);
  await before.server.stop();
  assert.equal(await (await start(t, dir)).remove("b"), "maxDelete");
});

test("the running figures equal a new count, through short slices and compactions", async (t) => {
  const { nanoseconds } = SLICE;
  SLICE.nanoseconds = 1500;
  t.after(() => (SLICE.nanoseconds = nanoseconds));
  const s = await start(t);
  await s.setPolicy("shop", { prefix: "shop/" });
  for (let round = 0; round < 12; round++) {
    const writes = Array.from({ length: 60 }, (_, i) => s.write(`shop/${(i * i) % 7}/${i % 3}`, i));
    const others = [s.remove(`shop/${round % 5}`), round % 4 === 1 && s.compact()];
    await Promise.all([...writes, ...others, s.write("shoq")]);
    await s.counted();
    const [status] = await s.list();
    const { total } = await s.usage("shop/", 1);
    assert.equal(status!.keys, s.server.member.state.store.count(bytes("shop/"), bytes("shop0")));
    assert.deepEqual([status!.keys, status!.storedBytes], [total!.keys, total!.storedBytes]);
  }
});

test("usage has a row for each folder, with its history, and the largest comes first", async (t) => {
  const s = await start(t);
  const sizes = { "t/a/1": 1, "t/a/b/1": 4, "t/a/z": 1, "t/gone/1": 3, "t/top": 1, u: 9 };
  for (const [key, size] of Object.entries(sizes)) await s.write(key, size * KIB);
  await s.write("t/a/b/1", KIB);
  await s.remove("t/gone/");
  const { rows, total } = await s.usage("t/", 2);
  const inKib = (row: api.PrefixUsage) => [
    bytesToText(row.prefix),
    row.keys,
    Math.floor(row.currentBytes / KIB),
    Math.floor(row.storedBytes / KIB),
  ];
  const expected = [
    ["t/a/b/", 1, 1, 5],
    ["t/gone/", 0, 0, 3],
    ["t/a/", 2, 2, 2],
    ["t/top", 1, 1, 1],
  ];
  assert.deepEqual(rows.map(inKib), expected);
  assert.deepEqual(inKib(total!), ["t/", 4, 4, 11]);
});

test("a key that several deletes of a txn name counts once", async (t) => {
  const s = await start(t);
  for (const key of ["shop/a", "shop/b"]) await s.write(key);
  await s.setPolicy("shop", { prefix: "shop/", maxKeys: 2, maxDelete: 2 });
  const [a, c, d] = [deleteOp("shop/a"), putOp("shop/c"), putOp("shop/d")];
  assert.equal(await s.txn({ success: [a, a, c, d] }), "maxKeys");
  const nested = [c, d].map((put) => ({ requestTxn: { success: [a, put] } }));
  assert.equal(await s.txn({ success: nested, failure: [deleteOp("shop/b")] }), "maxKeys");
  assert.equal(await s.txn({ success: [a, a, c], failure: [a, d] }), "ok");
  const b = { requestDeleteRange: { key: bytes("shop/b") } };
  assert.equal(await s.txn({ success: [b, deleteOp("shop/"), b] }), "ok");
});

test("txns at the same time cannot share the room of one deleted key", async (t) => {
  const s = await start(t);
  await s.setPolicy("shop", { prefix: "shop/", maxKeys: 1 });
  await s.write("shop/old");
  const move = (i: number) => s.txn({ success: [deleteOp("shop/old"), putOp(`shop/${i}`)] });
  assert.deepEqual(await Promise.all([1, 2, 3].map(move)), ["ok", "maxKeys", "maxKeys"]);
});

test("a txn with thousands of keys takes its room before the prefix is counted again", async (t) => {
  const s = await start(t, freshDir(), ["--max-txn-ops=3000"]);
  await s.setPolicy("shop", { prefix: "shop/", maxKeys: 3000 });
  const success = Array.from({ length: 3000 }, (_, i) => putOp(`shop/${i}`));
  assert.equal(await s.txn({ success }), "ok");
  assert.equal(await s.write("shop/more"), "maxKeys");
});

test("a write that waits for a count goes on when its policy is deleted", async (t) => {
  const s = await start(t);
  await s.setPolicy("shop", { prefix: "shop/", maxKeys: 0 });
  // In a large store, the counts of other prefixes can take this long.
  const { meter } = s.server.api.policies.list()[0]!.enforced!;
  t.mock.getter(meter, "isStale", () => true);
  const waiting = s.write("shop/a");
  // On the same connection, the delete would wait behind the put.
  const deletion = new FakeCall("/etcdserverpb.KV/DeleteRange");
  Object.assign(deletion.caller, { address: "other" });
  s.server.api.serve(deletion);
  deletion.onMessage(encodeMessage(api.DeleteRangeRequest, { key: policyKey("shop") }), deletion);
  assert.equal(await waiting, "ok");
});

test("a txn cannot store more policies than a member enforces", async (t) => {
  const s = await start(t, freshDir(), ["--max-txn-ops=2000"]);
  const value = bytes('{"version":1,"prefix":"a"}');
  const success = Array.from({ length: POLICY_LIMITS.policies + 1 }, (_, i) => ({
    requestPut: { key: policyKey(`p${i}`), value },
  }));
  assert.match(await s.txn({ success }), /a cluster may have 1000 policies/);
  assert.equal(await s.txn({ success: success.slice(1) }), "ok");
  await s.server.api.policies.read();
  assert.match(await s.put(success[0]!.requestPut), /a cluster may have 1000 policies/);
  await s.setPolicy("p1", { prefix: "b", maxKeys: 1 });
  assert.deepEqual([await s.write("b1"), await s.write("b2")], ["ok", "maxKeys"]);
});

test("a put that keeps the value counts with the value that is under way", async (t) => {
  const s = await start(t);
  await s.setPolicy("shop", { prefix: "shop/", maxBytes: "1MiB" });
  await s.write("shop/a");
  const keep = () => s.put({ key: bytes("shop/a"), ignoreValue: true });
  const verdicts = await Promise.all([s.write("shop/a", 400 * KIB), keep(), keep(), keep()]);
  assert.deepEqual(verdicts, ["ok", "ok", "maxBytes", "maxBytes"]);
});

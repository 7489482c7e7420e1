import assert from "node:assert/strict";
import { bytesToText, SLICE, textToBytes } from "../../../common/base/index.ts";
import { POLICY_LIMITS, policyKey } from "../../../wire/policy/index.ts";
import { type api, type Init, prefixRange, RPC } from "../../../wire/proto/index.ts";
import {
  type Cluster,
  serverTest,
  testWith,
} from "../../../../test/reliability/sim/scripted/cluster.ts";

const KIB = 1024;
const bytes = textToBytes;
const putOp = (key: string, size = 1) => ({
  requestPut: { key: bytes(key), value: new Uint8Array(size) },
});
const deleteOp = (prefix: string) => ({ requestDeleteRange: prefixRange(bytes(prefix)) });

/** The calls of these tests. Writes resolve to their `outcome`. */
function callsOf({ leader: server, until }: Cluster) {
  const list = async () => (await server.call(RPC.Policies.List, {})).policies;
  const put = (request: Init<api.PutRequest>) => server.outcome(RPC.KV.Put, request);
  const counted = () =>
    until(() => server.api.policies.list().every(({ enforced }) => !enforced?.meter.isStale));
  return {
    server,
    list,
    counted,
    put,
    write: (key: string, size = 1) => put(putOp(key, size).requestPut),
    remove: (prefix: string) => server.outcome(RPC.KV.DeleteRange, prefixRange(bytes(prefix))),
    txn: (request: Init<api.TxnRequest>) => server.outcome(RPC.KV.Txn, request),
    compact: () => {
      const revision = server.member.state.store.currentRevision;
      return server.outcome(RPC.KV.Compact, { revision });
    },
    usage: (prefix: string, depth: number) => {
      const request = { prefix: bytes(prefix), depth };
      return server.call(RPC.Insight.Usage, request);
    },
    setPolicy: async (name: string, fields: object) => {
      const value = bytes(JSON.stringify({ version: 1, ...fields }));
      assert.equal(await put({ key: policyKey(name), value }), "ok");
      await counted();
    },
  };
}

testWith({ flags: [`--quota-backend-bytes=${8 * KIB * KIB}`] })(
  "a writer of one key is stopped without an alarm, and goes on after a compaction",
  async (cluster) => {
    const s = callsOf(cluster);
    await s.setPolicy("shop", { prefix: "shop/", maxBytes: "1MiB" });
    for (let i = 0; i < 10; i++) assert.equal(await s.write("shop/a", 100 * KIB), "ok");
    for (let i = 0; i < 100; i++) assert.equal(await s.write("shop/a", 100 * KIB), "maxBytes");
    assert.equal(await s.put({ key: bytes("shop/a"), ignoreValue: true }), "maxBytes");
    assert.equal(await s.write("other/a", 100 * KIB), "ok");
    assert.deepEqual((await s.server.call(RPC.Maintenance.Alarm, {})).alarms, []);
    assert.equal(await s.compact(), "ok");
    assert.equal(await s.write("shop/a", 100 * KIB), "ok");
    assert.equal((await s.list())[0]!.violations, 101);
  },
);

serverTest("writes at the same time fill a prefix exactly", async (cluster) => {
  const s = callsOf(cluster);
  await s.setPolicy("shop", { prefix: "shop/", maxKeys: 50 });
  const verdicts = await Promise.all(Array.from({ length: 200 }, (_, i) => s.write(`shop/${i}`)));
  assert.equal(verdicts.filter((one) => one === "ok").length, 50);
  assert.equal(verdicts.filter((one) => one === "maxKeys").length, 150);
});

serverTest(
  "writers of the same new key are not refused for the room that the others reserve",
  async (cluster) => {
    const s = callsOf(cluster);
    await s.setPolicy("shop", { prefix: "shop/", maxKeys: 1 });
    const verdicts = await Promise.all(Array.from({ length: 20 }, () => s.write("shop/a")));
    assert.deepEqual(new Set(verdicts), new Set(["ok"]));
  },
);

serverTest(
  "a txn counts with its costlier branch, and its deletes make room for its keys",
  async (cluster) => {
    const s = callsOf(cluster);
    await s.setPolicy("shop", { prefix: "shop/", maxKeys: 2 });
    const [a, b, c] = [putOp("shop/a"), putOp("shop/b"), putOp("shop/c")];
    assert.equal(await s.txn({ success: [a], failure: [a, b, c] }), "maxKeys");
    assert.equal(await s.txn({ success: [a, { requestTxn: { failure: [b, c] } }] }), "maxKeys");
    assert.equal(await s.txn({ success: [a, b], failure: [c] }), "ok");
    assert.equal(await s.txn({ success: [deleteOp("shop/a"), c] }), "ok");
  },
);

serverTest(
  "maxDelete counts only the keys of its prefix, and never stops the end of a lease",
  async (cluster) => {
    const s = callsOf(cluster);
    await s.server.outcome(RPC.Lease.LeaseGrant, { ID: 7n, TTL: 100 });
    for (const key of ["a/1", "a/2", "a/3", "shop/1", "shop/2", "shop/3", "z"]) {
      await s.put({ key: bytes(key), lease: 7n });
    }
    await s.setPolicy("shop", { prefix: "shop/", maxDelete: 2 });
    assert.equal(await s.remove(""), "maxDelete");
    assert.equal(await s.remove("sh"), "maxDelete");
    assert.equal(
      await s.txn({ success: ["shop/1", "shop/2", "shop/3"].map(deleteOp) }),
      "maxDelete",
    );
    const range = { key: bytes("a"), rangeEnd: bytes("shop/3") };
    assert.equal(await s.server.outcome(RPC.KV.DeleteRange, range), "ok");
    await s.setPolicy("shop", { prefix: "shop/", maxDelete: 0 });
    assert.equal(await s.remove("shop/"), "maxDelete");
    assert.equal(await s.server.outcome(RPC.Lease.LeaseRevoke, { ID: 7n }), "ok");
    assert.equal((await s.list())[0]!.keys, 0);
  },
);

serverTest("a rollback keeps the limits", async (cluster) => {
  const s = callsOf(cluster);
  for (const key of ["shop/a", "shop/b"]) await s.write(key);
  await s.setPolicy("shop", { prefix: "shop/", maxDelete: 1 });
  const rollback = (toRevision: number) =>
    s.server.outcome(RPC.History.Rollback, {
      ...prefixRange(bytes("shop/")),
      toRevision,
    });
  assert.equal(await rollback(1), "maxDelete");
  assert.equal(await rollback(2), "ok");
});

serverTest("policies nest, and one that only warns counts and refuses nothing", async (cluster) => {
  const s = callsOf(cluster);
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

serverTest(
  "no policy prevents its own change, and a broken one is refused with the cause",
  async (cluster) => {
    const s = callsOf(cluster);
    await s.setPolicy("all", { prefix: "", maxBytes: 0, maxDelete: 0 });
    assert.equal(await s.write("a"), "maxBytes");
    await s.setPolicy("other", { prefix: "b" });
    const key = policyKey("all");
    const value = bytes('{"version":1,"prefix":"","maxkeys":1}');
    assert.match(await s.put({ key, value }), /policy all is not valid: the field "maxkeys"/);
    assert.match(await s.txn({ failure: [{ requestPut: { key, value } }] }), /is not valid/);
    assert.match(
      await s.put({ key: policyKey("a\n"), value }),
      /policy "a\\n" is not valid: a name/,
    );
    assert.equal(await s.server.outcome(RPC.KV.DeleteRange, { key }), "ok");
    assert.equal(await s.write("a"), "ok");
  },
);

serverTest(
  "several policies of one txn hold, also from the first request after a restart",
  async (cluster) => {
    const s = callsOf(cluster);
    const value = (prefix: string) => bytes(JSON.stringify({ version: 1, prefix, maxDelete: 0 }));
    const puts = ["a", "b"].map((name) => ({
      requestPut: { key: policyKey(name), value: value(name) },
    }));
    await s.txn({ success: [...puts, putOp("b")] });
    await cluster.until(() => s.server.api.policies.size === 2);
    await s.server.stop();
    await s.server.start();
    assert.equal(await s.remove("b"), "maxDelete");
  },
);

testWith({ hasShortSlices: true })(
  "the running figures equal a new count, through short slices and compactions",
  async (cluster) => {
    const s = callsOf(cluster);
    // The scripted cluster restores this value.
    SLICE.nanoseconds = 1500;
    await s.setPolicy("shop", { prefix: "shop/" });
    for (let round = 0; round < 12; round++) {
      const writes = Array.from({ length: 60 }, (_, i) =>
        s.write(`shop/${(i * i) % 7}/${i % 3}`, i),
      );
      const others = [s.remove(`shop/${round % 5}`), round % 4 === 1 && s.compact()];
      await Promise.all([...writes, ...others, s.write("shoq")]);
      await s.counted();
      const [status] = await s.list();
      const { total } = await s.usage("shop/", 1);
      assert.equal(status!.keys, s.server.member.state.store.count(bytes("shop/"), bytes("shop0")));
      assert.deepEqual([status!.keys, status!.storedBytes], [total!.keys, total!.storedBytes]);
    }
  },
);

serverTest(
  "usage has a row for each folder, with its history, and the largest comes first",
  async (cluster) => {
    const s = callsOf(cluster);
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
  },
);

serverTest("a key that several deletes of a txn name counts once", async (cluster) => {
  const s = callsOf(cluster);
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

serverTest("txns at the same time cannot share the room of one deleted key", async (cluster) => {
  const s = callsOf(cluster);
  await s.setPolicy("shop", { prefix: "shop/", maxKeys: 1 });
  await s.write("shop/old");
  const move = (i: number) => s.txn({ success: [deleteOp("shop/old"), putOp(`shop/${i}`)] });
  assert.deepEqual(await Promise.all([1, 2, 3].map(move)), ["ok", "maxKeys", "maxKeys"]);
});

testWith({ flags: ["--max-txn-ops=3000"] })(
  "a txn with thousands of keys takes its room before the prefix is counted again",
  async (cluster) => {
    const s = callsOf(cluster);
    await s.setPolicy("shop", { prefix: "shop/", maxKeys: 3000 });
    const success = Array.from({ length: 3000 }, (_, i) => putOp(`shop/${i}`));
    assert.equal(await s.txn({ success }), "ok");
    assert.equal(await s.write("shop/more"), "maxKeys");
  },
);

serverTest(
  "a write that waits for a count goes on when its policy is deleted",
  async (cluster, t) => {
    const s = callsOf(cluster);
    await s.setPolicy("shop", { prefix: "shop/", maxKeys: 0 });
    // In a large store, the counts of other prefixes can take this long.
    const { meter } = s.server.api.policies.list()[0]!.enforced!;
    t.mock.getter(meter, "isStale", () => true);
    const waiting = s.write("shop/a");
    // On the same connection, the delete would wait behind the put.
    s.server.open(RPC.KV.DeleteRange, { key: policyKey("shop") }, { address: "other" });
    assert.equal(await waiting, "ok");
  },
);

testWith({ flags: ["--max-txn-ops=2000"] })(
  "a txn cannot store more policies than a member enforces",
  async (cluster) => {
    const s = callsOf(cluster);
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
  },
);

serverTest(
  "a put that keeps the value counts with the value that is under way",
  async (cluster) => {
    const s = callsOf(cluster);
    await s.setPolicy("shop", { prefix: "shop/", maxBytes: "1MiB" });
    await s.write("shop/a");
    const keep = () => s.put({ key: bytes("shop/a"), ignoreValue: true });
    const verdicts = await Promise.all([s.write("shop/a", 400 * KIB), keep(), keep(), keep()]);
    assert.deepEqual(verdicts, ["ok", "ok", "maxBytes", "maxBytes"]);
  },
);

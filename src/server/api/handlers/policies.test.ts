import assert from "node:assert/strict";
import { textToBytes as bytes } from "../../../common/base/index.ts";
import { policyKey } from "../../../wire/policy/index.ts";
import { RPC } from "../../../wire/proto/index.ts";
import {
  GUEST,
  READER,
  ROOT,
  serverTest,
  testWith,
} from "../../../../test/reliability/sim/scripted/cluster.ts";

const { List } = RPC.Policies;
const putOf = (key: string, length = 0) => ({ key: bytes(key), value: new Uint8Array(length) });

serverTest(
  "a user sees the policies of the prefixes that it may read in full",
  async ({ leader, setPolicy, enableAuth }) => {
    for (const [name, prefix] of Object.entries({ wide: "own", own: "own/", other: "other/" }))
      await setPolicy(name, { prefix, maxKeys: 1 });
    await enableAuth();
    await leader.call(
      RPC.Auth.RoleGrantPermission,
      { name: "guest", perm: { key: policyKey("other") } },
      ROOT,
    );
    for (const [who, names] of [
      [ROOT, "other,own,wide"],
      [READER, "own"],
      [GUEST, "other"],
    ] as const) {
      assert.equal(
        (await leader.call(List, {}, who)).policies.map(({ name }) => name).join(),
        names,
      );
    }
  },
);

serverTest(
  "all violations are counted, and one in ten seconds is logged",
  async ({ leader, setPolicy, sleep }) => {
    await leader.put("a/1");
    for (const [pauseMs, mode, outcome] of [
      [0, "enforce", "maxKeys"],
      [9000, "enforce", "maxKeys"],
      [1000, "warn", "ok"],
    ] as const) {
      await sleep(pauseMs);
      await setPolicy("p", { prefix: "a/", maxKeys: 1, mode });
      assert.equal(await leader.outcome(RPC.KV.Put, putOf("a/2")), outcome);
    }
    assert.deepEqual(
      leader.logged("a request breaks a policy").map(({ mode }) => mode),
      ["enforce", "warn"],
    );
    const { header, policies } = await leader.call(List, {});
    assert.partialDeepStrictEqual(policies, [
      { modRevision: 5, isCounted: true, keys: 2, violations: 3 },
    ]);
    assert.deepEqual([header!.revision, JSON.parse(policies[0]!.policy).mode], [6, "warn"]);
    await setPolicy("p", { prefix: "b/", maxKeys: 1 });
    assert.partialDeepStrictEqual((await leader.call(List, {})).policies, [
      { keys: 0, violations: 0 },
    ]);
  },
);

testWith({ flags: ["--max-request-bytes=300"] })(
  "maxBytes counts the whole record, and a failed put frees its room",
  async ({ leader, setPolicy }) => {
    await leader.call(RPC.KV.Put, putOf("a/1", 200));
    const { storedBytes } = (await leader.call(RPC.Insight.Usage, { prefix: bytes("a/") })).total!;
    await setPolicy("p", { prefix: "a/", maxBytes: 3 * storedBytes, maxKeys: 3 });
    for (const [key, length, outcome] of [
      ["a/2", 300, "requestTooLarge"],
      ["a/2", 200, "ok"],
      ["a/3", 201, "maxBytes"],
      ["a/3", 200, "ok"],
    ] as const) {
      assert.equal(await leader.outcome(RPC.KV.Put, putOf(key, length)), outcome);
    }
    assert.equal((await leader.call(List, {})).policies[0]!.storedBytes, 3 * storedBytes);
  },
);

serverTest("Check and Try refuse what could never be stored", async ({ leader, setPolicy }) => {
  assert.equal(await leader.outcome(RPC.Policies.Check, {}), "emptyKey");
  for (const [name, fields, outcome] of [
    ["p", {}, /^ok$/],
    ["a b", {}, /not valid/],
    ["p", { maxKyes: 1 }, /maxKyes/],
  ] as const) {
    const policy = bytes(JSON.stringify({ version: 1, prefix: "a", ...fields }));
    assert.match(await leader.outcome(RPC.Policies.Try, { name, policy }), outcome);
  }
  await setPolicy("p", { prefix: "a" });
  assert.equal(await leader.outcome(RPC.KV.Put, { key: policyKey("p"), ignoreValue: true }), "ok");
});

serverTest(
  "the empty prefix covers the keys of a range, and no more",
  async ({ leader, setPolicy }) => {
    for (const key of "abc") await leader.put(key);
    await setPolicy("p", { prefix: "", maxDelete: 2 });
    const remove = (end: string) =>
      leader.outcome(RPC.KV.DeleteRange, { key: bytes("a"), rangeEnd: bytes(end) });
    assert.deepEqual([await remove("d"), await remove("c")], ["maxDelete", "ok"]);
  },
);

serverTest(
  "a small write does not overtake a large one that waits for room",
  async ({ leader, setPolicy }) => {
    await setPolicy("p", { prefix: "a/", maxKeys: 3 });
    const txns = [["a/1"], ["a/1", "a/2", "a/3"], ["a/4"]].map((keys) =>
      leader.outcome(RPC.KV.Txn, { success: keys.map((key) => ({ requestPut: putOf(key) })) }),
    );
    assert.deepEqual(await Promise.all(txns), ["ok", "ok", "maxKeys"]);
  },
);

serverTest(
  "a put that would fit does not overtake a waiting write either",
  async ({ leader, setPolicy, sleep }) => {
    await setPolicy("p", { prefix: "a/", maxKeys: 3 });
    const success = ["a/1", "a/2", "a/3"].map((key) => ({ requestPut: putOf(key) }));
    const calls = [
      leader.open(RPC.KV.Put, putOf("a/1")),
      leader.open(RPC.KV.Txn, { success }),
      leader.open(RPC.KV.Put, putOf("a/4")),
    ];
    await sleep(10);
    assert.deepEqual(
      calls.map(({ outcome }) => outcome),
      ["ok", "ok", "maxKeys"],
    );
  },
);

serverTest(
  "a range that begins at a policy's key is not exempt from maxDelete",
  async ({ leader, setPolicy }) => {
    await leader.put("z");
    await setPolicy("p", { prefix: "z", maxDelete: 0 });
    assert.equal(
      await leader.outcome(RPC.KV.DeleteRange, { key: policyKey("p"), rangeEnd: bytes("\0") }),
      "maxDelete",
    );
  },
);

serverTest(
  "the list claims no revision whose policies are still being read",
  async ({ leader, sleep }) => {
    const value = bytes('{"version":1,"prefix":"a"}');
    await leader.call(RPC.KV.Txn, {
      success: ["p", "q"].map((name) => ({ requestPut: { key: policyKey(name), value } })),
    });
    assert.equal((await leader.call(List, {})).header!.revision, 1);
    await sleep(1);
    assert.partialDeepStrictEqual(await leader.call(List, {}), {
      header: { revision: 2 },
      policies: [{ isCounted: true }, { isCounted: true }],
    });
  },
);

/** What changes while a write waits must not let it pass a policy unchecked. */
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { Prng, textToBytes as bytes } from "../../../common/base/index.ts";
import { policyKey } from "../../../wire/policy/index.ts";
import {
  api,
  encodeMessage,
  MESSAGE_TYPE,
  prefixRange,
  REQUEST,
  RPC,
} from "../../../wire/proto/index.ts";
import { Validator } from "../../schemas/index.ts";
import { simulatedValidator } from "../../../../test/reliability/sim/features/schema.ts";
import {
  type Cluster,
  clusterTest,
  GUEST,
  OWNER,
  ROOT,
  serverTest,
  testWith,
} from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { CredentialsPort } from "../index.ts";

const NUMBERS = { additionalProperties: { type: "integer" } };
const pair = (key: string, value: string) => ({ key: bytes(key), value: bytes(value) });

/** A cluster with users, whose checks of values end only while the test lets them. */
async function fixtureOf(cluster: Cluster, t: TestContext) {
  const { leader, servers, until, sleep, enableAuth } = cluster;
  const validator = simulatedValidator(new Prng(1), sleep);
  const checks = { areHeld: false, values: 0 };
  t.mock.method(Validator.prototype, "run", (async (job) => {
    checks.values += job.entries.length;
    await until(() => !checks.areHeld);
    return await validator.run(job);
  }) satisfies Validator["run"]);
  await enableAuth();
  // The policy goes straight into the log, since its own check would wait with the held ones.
  const setPolicy = async (name: string, fields: object): Promise<void> => {
    const value = bytes(JSON.stringify({ version: 1, ...fields }));
    const entry = encodeMessage(api.PutRequest, { key: policyKey(name), value });
    const root = { user: "root", authRevision: leader.member.state.auth.revision };
    await new Promise((done) =>
      leader.member.propose(REQUEST.put, entry, { settle: done, fail: done }, root),
    );
    const { currentRevision } = leader.member.state.store;
    await until(() => servers.every((one) => one.api.policies.revision >= currentRevision));
  };
  const grant = async (name: string, prefix: string): Promise<void> => {
    const perm = { permType: api.PERMISSION_TYPE.WRITE, ...prefixRange(bytes(prefix)) };
    await leader.call(RPC.Auth.RoleGrantPermission, { name, perm }, ROOT);
  };
  const put = (key: string, value: string) => leader.outcome(RPC.KV.Put, pair(key, value), OWNER);
  await setPolicy("slow", { prefix: "own/slow/", schema: NUMBERS });
  return { checks, setPolicy, grant, put };
}

serverTest("a write that gets its permission while it waits is checked", async (cluster, t) => {
  const { checks, setPolicy, grant, put } = await fixtureOf(cluster, t);
  await setPolicy("new", { prefix: "new/", schema: NUMBERS });
  checks.areHeld = true;
  const writes = [put("own/slow/a", "1"), put("new/a", "x"), put("new/b", "1")];
  await grant("owner", "new/");
  checks.areHeld = false;
  assert.deepEqual(await Promise.all(writes), ["ok", "schema", "ok"]);
});

serverTest("a write is checked by a policy that arrives while it waits", async (cluster, t) => {
  const { checks, setPolicy, put } = await fixtureOf(cluster, t);
  checks.areHeld = true;
  const writes = [put("own/slow/a", "5"), put("own/new/a", "x"), put("own/new/b", "1")];
  await setPolicy("new", { prefix: "own/new/", schema: NUMBERS });
  await setPolicy("slow", { prefix: "own/slow/", schema: { additionalProperties: { const: 1 } } });
  checks.areHeld = false;
  assert.deepEqual(await Promise.all(writes), ["schema", "schema", "ok"]);
});

serverTest("a write that waits for room is checked by the changed policy", async (cluster, t) => {
  const { setPolicy, put } = await fixtureOf(cluster, t);
  await setPolicy("full", { prefix: "own/full/", maxKeys: 0 });
  const { meter } = cluster.leader.api.policies.get(policyKey("full"))!.enforced!;
  await cluster.until(() => !meter.isStale);
  t.mock.getter(meter, "isStale", () => true);
  const waiting = put("own/full/a", "x");
  await setPolicy("full", { prefix: "own/full/", schema: NUMBERS });
  assert.equal(await waiting, "schema");
});

serverTest("a change of another policy repeats no check", async (cluster, t) => {
  const { checks, setPolicy, put } = await fixtureOf(cluster, t);
  checks.areHeld = true;
  const writes = [put("own/slow/a", "1"), put("own/slow/b", "2")];
  await setPolicy("other", { prefix: "other/", schema: NUMBERS });
  checks.areHeld = false;
  assert.deepEqual([await Promise.all(writes), checks.values], [["ok", "ok"], 2]);
});

serverTest("a write right behind the end of authentication is checked", async (cluster, t) => {
  const { leader } = cluster;
  await fixtureOf(cluster, t);
  leader.open(RPC.Auth.AuthDisable, {}, ROOT);
  assert.notEqual(await leader.outcome(RPC.KV.Put, pair("own/slow/a", "x"), GUEST), "ok");
  assert.deepEqual(await leader.list("own/"), []);
});

clusterTest("a caller without the permission learns nothing of a policy", async (cluster, t) => {
  const { checks } = await fixtureOf(cluster, t);
  const outcome = await cluster.follower.outcome(RPC.KV.Put, pair("own/slow/a", "x"), GUEST);
  assert.deepEqual([outcome, checks.values], ["permissionDenied", 0]);
});

const SIGNED: CredentialsPort["tokens"] = {
  kind: "signed",
  sign: async (identity) => JSON.stringify(identity),
  verify: async (token) => ({ identity: JSON.parse(token), isValid: () => true }),
};

testWith({ size: 3, tokens: SIGNED })(
  "a member that has yet to learn of a permission skips no rule, and refuses no good write",
  async (cluster, t) => {
    const { leader, follower, sleep } = cluster;
    const { setPolicy, grant } = await fixtureOf(cluster, t);
    await setPolicy("new", { prefix: "new/", schema: NUMBERS, maxDelete: 0 });
    await leader.put("new/kept", "1");
    follower.drops = ({ type }) => type === MESSAGE_TYPE.app;
    await grant("guest", "new/");
    const { token } = await leader.call(RPC.Auth.Authenticate, {
      name: "guest",
      password: "guest",
    });
    const writes = [
      follower.outcome(RPC.KV.DeleteRange, prefixRange(bytes("new/")), { token }),
      follower.outcome(RPC.KV.Put, pair("new/a", "x"), { token }),
      follower.outcome(RPC.KV.Put, pair("new/b", "1"), { token }),
    ];
    await sleep(200);
    follower.drops = () => false;
    assert.deepEqual(await Promise.all(writes), ["maxDelete", "schema", "ok"]);
  },
);

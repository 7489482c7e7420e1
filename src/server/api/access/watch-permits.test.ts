import assert from "node:assert/strict";
import { bytesToText, textToBytes as bytes } from "../../../common/base/index.ts";
import { api, CODE, fail, MESSAGE_TYPE, prefixRange, RPC } from "../../../wire/proto/index.ts";
import {
  type Cluster,
  clusterTest,
  OWNER,
  READER,
  ROOT,
  serverTest,
  testWith,
} from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server, Who } from "../../../../test/reliability/sim/scripted/server.ts";
import type { SignedTokenPort } from "./ports.ts";

const { Auth, Election, KV, Lease, Lock, Watch } = RPC;
const key = bytes("own/1");
const OWN = prefixRange(bytes("own/"));
const DENIED = "0: rpc error: code = PermissionDenied desc = etcdserver: permission denied";
/** With this status, etcd's Go client logs in again and resumes its watches. */
const LOG_IN_AGAIN = { ...fail("invalidAuthToken"), code: CODE.unavailable };

const put = (server: Server, value: string) =>
  server.call(KV.Put, { key, value: bytes(value) }, ROOT);

async function logIn(server: Server, name: string): Promise<Who> {
  const { token } = await server.call(Auth.Authenticate, { name, password: name });
  return { token };
}

function watch(server: Server, who: Who, createRequest: object = OWN) {
  const call = server.open(Watch.Watch, { createRequest }, who);
  /** The values of the events, and the id and the reason of each cancellation. */
  const seen = (): string[] =>
    call.answers.flatMap(({ canceled, watchId, cancelReason, events }) =>
      canceled ? [`${watchId}: ${cancelReason}`] : events.map(({ kv }) => bytesToText(kv.value)),
    );
  return { call, seen };
}

/** The follower gets all entries of `work` at once, and so applies them before any sweep. */
async function inOneBatch({ follower, sleep }: Cluster, work: () => Promise<void>): Promise<void> {
  follower.drops = ({ type }) => type === MESSAGE_TYPE.app;
  await work();
  follower.drops = () => false;
  await sleep(500);
}

const WITHDRAWALS: Readonly<Record<string, (server: Server) => Promise<unknown>>> = {
  "its permission is revoked": (it) =>
    it.call(Auth.RoleRevokePermission, { role: "owner", ...OWN }, ROOT),
  "its permission becomes one to write": (it) => {
    const perm = { permType: api.PERMISSION_TYPE.WRITE, ...OWN };
    return it.call(Auth.RoleGrantPermission, { name: "owner", perm }, ROOT);
  },
  "its role is revoked": (it) =>
    it.call(Auth.UserRevokeRole, { name: "owner", role: "owner" }, ROOT),
  "its role is deleted": (it) => it.call(Auth.RoleDelete, { role: "owner" }, ROOT),
  "its user is deleted": (it) => it.call(Auth.UserDelete, { name: "owner" }, ROOT),
};

for (const [when, withdraw] of Object.entries(WITHDRAWALS)) {
  clusterTest(`a watch gets no later write when ${when}`, async (cluster) => {
    const { leader, follower, enableAuth, sleep } = cluster;
    await enableAuth();
    const token = await logIn(leader, "owner");
    await sleep(50);
    const lost = [watch(follower, token), watch(follower, OWNER), watch(follower, OWNER, { key })];
    const idle = watch(follower, OWNER, { key: bytes("own/2") });
    const kept = watch(follower, READER);
    await put(leader, "old");
    await inOneBatch(cluster, async () => {
      await withdraw(leader);
      await put(leader, "new");
    });
    for (const { seen } of lost) assert.deepEqual(seen(), ["old", DENIED]);
    assert.deepEqual([idle.seen(), kept.seen()], [[DENIED], ["old", "new"]]);
    assert.equal(follower.api.hub.counters.watchers, 1);
  });
}

serverTest("the other watches of a stream go on", async ({ leader, enableAuth, sleep }) => {
  await enableAuth();
  const { call, seen } = watch(leader, OWNER);
  call.write({ createRequest: { key } });
  await leader.call(Auth.RoleGrantPermission, { name: "owner", perm: { key } }, ROOT);
  await leader.call(Auth.RoleRevokePermission, { role: "owner", ...OWN }, ROOT);
  await sleep(50);
  await put(leader, "new");
  assert.deepEqual(seen(), [DENIED, "new"]);
});

serverTest("progress names each watch until the client has confirmed a withdrawal", async (it) => {
  const { leader, enableAuth, sleep } = it;
  await enableAuth();
  const { call } = watch(leader, OWNER);
  call.write({ createRequest: { key } });
  await leader.call(Auth.RoleGrantPermission, { name: "owner", perm: { key } }, ROOT);
  await leader.call(Auth.RoleRevokePermission, { role: "owner", ...OWN }, ROOT);
  await sleep(50);
  call.write({ progressRequest: {} });
  call.write({ cancelRequest: { watchId: 0 } });
  call.write({ progressRequest: {} });
  await sleep(50);
  const notices = call.answers.filter(({ created, canceled }) => !created && !canceled);
  assert.deepEqual(
    notices.map(({ watchId }) => Number(watchId)),
    [1, -1],
  );
});

serverTest(
  "turning authentication on asks for a login where a stream has no rights",
  async (it) => {
    const { leader, enableAuth } = it;
    const callers = [{}, { token: "any.1" }, { commonName: "no user" }];
    const lost = callers.map((who) => watch(leader, who));
    const kept = watch(leader, READER);
    await enableAuth();
    await put(leader, "new");
    assert.deepEqual(kept.seen(), ["new"]);
    for (const { call, seen } of lost) {
      assert.deepEqual(await call.over, { ...fail("userEmpty"), code: CODE.unavailable });
      assert.deepEqual(seen(), []);
    }
  },
);

serverTest("a watch outlasts turning authentication off and on", async ({ leader, enableAuth }) => {
  await enableAuth();
  const { seen } = watch(leader, await logIn(leader, "owner"));
  await leader.call(Auth.AuthDisable, {}, ROOT);
  await put(leader, "off");
  await leader.call(Auth.AuthEnable, {});
  await put(leader, "on");
  assert.deepEqual(seen(), ["off", "on"]);
});

/** What etcd's grpc-proxy sends with its one stream, and with each watch. */
const GO = { "user-agent": "grpc-go/1.79.0" };
const PROXIED = { prevKv: true, progressNotify: true };
const CLIENT_V3 = { ...GO, "client-api-version": "3.7.0" };

serverTest("a stream like that of etcd's proxy ends all its watches as compacted", async (it) => {
  const { leader, enableAuth, sleep } = it;
  await enableAuth();
  const { call } = watch(leader, { ...OWNER, metadata: GO }, { key, ...PROXIED });
  call.write({ createRequest: { ...OWN, ...PROXIED } });
  const direct = [
    watch(leader, { ...OWNER, metadata: GO }),
    watch(leader, { ...OWNER, metadata: { ...GO, hasleader: "true" } }, { ...OWN, ...PROXIED }),
    watch(leader, { ...OWNER, metadata: CLIENT_V3 }, { ...OWN, ...PROXIED }),
    watch(leader, OWNER, { ...OWN, ...PROXIED }),
  ];
  await leader.call(Auth.RoleGrantPermission, { name: "owner", perm: { key } }, ROOT);
  await leader.call(Auth.RoleRevokePermission, { role: "owner", ...OWN }, ROOT);
  await sleep(50);
  call.write({ createRequest: { ...OWN, ...PROXIED, startRevision: 1 } });
  await put(leader, "new");
  await sleep(50);
  const compacted = call.answers.filter((each) => each.canceled && each.compactRevision > 0);
  assert.deepEqual(compacted.map(({ watchId }) => Number(watchId)).toSorted(), [0, 1, 2]);
  assert.ok(call.answers.every(({ events }) => events.length === 0));
  for (const other of direct) {
    assert.partialDeepStrictEqual(other.call.answers.at(-1), {
      canceled: true,
      compactRevision: 0,
    });
  }
});

serverTest("a shared stream gets each refusal as a compaction, and no history", async (it) => {
  const { leader, enableAuth, sleep } = it;
  await enableAuth();
  const forbidden = { key: bytes("other"), ...PROXIED, startRevision: 1 };
  await leader.call(KV.Put, { key: forbidden.key, value: bytes("secret") }, ROOT);
  const owner = watch(leader, { ...OWNER, metadata: GO }, { key, ...PROXIED });
  owner.call.write({ createRequest: forbidden });
  const nobody = watch(leader, { metadata: GO }, forbidden);
  await put(leader, "new");
  await sleep(500);
  assert.deepEqual(owner.seen(), [DENIED.replace("0", "1"), "new"]);
  assert.match(nobody.seen().join(), /^0: .*user name is empty$/);
  for (const { call } of [owner, nobody]) {
    assert.ok(call.answers.find(({ canceled }) => canceled)!.compactRevision > 0);
  }
});

serverTest("a refused watch of a shared stream keeps nothing, not even its id", async (it) => {
  await it.enableAuth();
  const request = { key, ...PROXIED, watchId: 7 };
  const { call, seen } = watch(it.leader, { metadata: GO }, request);
  call.write({ createRequest: request });
  await it.sleep(50);
  assert.match(seen().join("\n"), /^7: .*user name is empty\n7: .*user name is empty$/);
});

serverTest("a new password ends the watches of tokens only", async ({ leader, enableAuth }) => {
  await enableAuth();
  const watches = [watch(leader, await logIn(leader, "owner")), watch(leader, OWNER)];
  await leader.call(Auth.UserChangePassword, { name: "owner", password: "new" }, ROOT);
  await put(leader, "new");
  assert.deepEqual(
    watches.map(({ seen }) => seen()),
    [[], ["new"]],
  );
  assert.deepEqual(await watches[0]!.call.over, LOG_IN_AGAIN);
});

let isExpired = false;
const EXPIRING: SignedTokenPort = {
  kind: "signed",
  sign: async (identity) => JSON.stringify(identity),
  verify: async (token) => ({ identity: JSON.parse(token), isValid: () => !isExpired }),
};

testWith({ tokens: EXPIRING })("an expired token ends no watch, and protects none", async (it) => {
  const { leader, enableAuth, sleep } = it;
  await enableAuth();
  const { seen } = watch(leader, await logIn(leader, "owner"));
  await sleep(50);
  isExpired = true;
  await leader.call(Auth.RoleDelete, { role: "guest" }, ROOT);
  await put(leader, "old");
  await leader.call(Auth.RoleDelete, { role: "owner" }, ROOT);
  await put(leader, "new");
  assert.deepEqual(seen(), ["old", DENIED]);
});

testWith({ tokens: EXPIRING })(
  "a new watch with an expired token renews a shared stream",
  async (it) => {
    const { leader, enableAuth, sleep } = it;
    isExpired = false;
    await enableAuth();
    const who = { ...(await logIn(leader, "owner")), metadata: GO };
    const { call } = watch(leader, who, { key, ...PROXIED });
    await sleep(50);
    isExpired = true;
    call.write({ createRequest: { ...OWN, ...PROXIED } });
    await sleep(50);
    const ends = call.answers.filter(({ canceled }) => canceled);
    assert.deepEqual(
      ends.map(({ compactRevision }) => compactRevision > 0),
      [true, true],
    );
  },
);

testWith({ size: 3, flags: ["--snapshot-count=5", "--snapshot-catchup-entries=1"] })(
  "a snapshot ends the watches of a lost role, and of a user who was deleted and added again",
  async ({ leader, follower, enableAuth, isolate, network, sleep }) => {
    await enableAuth();
    const callers = [READER, await logIn(leader, "owner"), await logIn(leader, "root")];
    const watches = callers.map((who) => watch(follower, who));
    await sleep(100);
    isolate(follower);
    await leader.call(Auth.RoleDelete, { role: "reader" }, ROOT);
    await leader.call(Auth.UserDelete, { name: "owner" }, ROOT);
    await leader.call(Auth.UserAdd, { name: "owner", password: "another" }, ROOT);
    await leader.call(Auth.UserGrantRole, { user: "owner", role: "owner" }, ROOT);
    for (let i = 0; i < 16; i++) await Promise.all([put(leader, "new"), sleep(20)]);
    network.mendAll();
    await sleep(2000);
    assert.equal(follower.logged("applied snapshot").length, 1);
    assert.deepEqual(
      watches.map(({ seen }) => seen()),
      [[DENIED], [], Array(16).fill("new")],
    );
    assert.deepEqual(await watches[1]!.call.over, LOG_IN_AGAIN);
  },
);

testWith({ hasShortSlices: true })(
  "many watches are checked in slices, and none gets a write meanwhile",
  async ({ leader, enableAuth, sleep }) => {
    await enableAuth();
    const { call, seen } = watch(leader, OWNER);
    for (let i = 1; i < 1000; i++) call.write({ createRequest: OWN });
    await leader.call(Auth.RoleDelete, { role: "owner" }, ROOT);
    await put(leader, "new");
    assert.ok(seen().length < 1000);
    await sleep(1000);
    assert.equal(new Set(seen()).size, 1000);
    assert.ok(seen().every((line) => line.endsWith("permission denied")));
  },
);

testWith({ hasShortSlices: true })(
  "a permission that is withdrawn during a sweep ends the watches that the sweep has passed",
  async ({ leader, enableAuth, sleep }) => {
    await enableAuth();
    const idle = watch(leader, READER, { key: bytes("own/2") });
    const busy = watch(leader, READER);
    const last = watch(leader, OWNER, { key: bytes("own/3") });
    for (let i = 1; i < 3000; i++) busy.call.write({ createRequest: { key: bytes("own/2") } });
    await leader.call(Auth.RoleDelete, { role: "owner" }, ROOT);
    await leader.call(Auth.RoleDelete, { role: "reader" }, ROOT);
    assert.deepEqual([idle.seen(), last.seen()], [[], []], "the sweep is between these two");
    await sleep(2000);
    assert.deepEqual([idle.seen(), last.seen()], [[DENIED], [DENIED]]);
    assert.equal(leader.api.hub.counters.watchers, 0);
  },
);

testWith({ hasShortSlices: true })(
  "a change during the sweep of a stream keeps later writes from its checked watches",
  async ({ leader, enableAuth, sleep }) => {
    await enableAuth();
    const { call, seen } = watch(leader, OWNER);
    const other = { key: bytes("own/2") };
    for (let i = 1; i < 3000; i++) call.write({ createRequest: other });
    await leader.call(Auth.RoleGrantPermission, { name: "owner", perm: other }, ROOT);
    await leader.call(Auth.RoleRevokePermission, { role: "owner", ...OWN }, ROOT);
    await sleep(2000);
    await put(leader, "new");
    assert.deepEqual(seen(), [DENIED]);
  },
);

testWith({ hasShortSlices: true })(
  "a watch that catches up before the sweep reaches it gets neither events nor progress",
  async ({ leader, enableAuth, sleep }) => {
    await enableAuth();
    const earlier = watch(leader, READER, { key: bytes("own/2") });
    for (let i = 1; i < 3000; i++) earlier.call.write({ createRequest: { key: bytes("own/2") } });
    const { call, seen } = watch(leader, OWNER);
    call.bytesMax = 0;
    await put(leader, "old");
    await put(leader, "missed");
    await leader.call(Auth.RoleDelete, { role: "owner" }, ROOT);
    call.write({ progressRequest: {} });
    assert.deepEqual(seen(), ["old"]);
    call.bytesMax = Infinity;
    call.onDrain(call);
    await sleep(1000);
    assert.deepEqual(seen(), ["old", DENIED]);
    assert.ok(call.answers.at(-1)!.canceled);
  },
);

clusterTest("observers and waiting calls end with their permission", async (cluster) => {
  const { leader, follower, enableAuth, sleep } = cluster;
  await enableAuth();
  const name = bytes("own/queue");
  for (const ID of [1n, 2n, 3n]) await leader.call(Lease.LeaseGrant, { ID, TTL: 60 }, ROOT);
  const first = await leader.call(
    Election.Campaign,
    { name, lease: 1n, value: bytes("old") },
    ROOT,
  );
  const observer = follower.open(Election.Observe, { name }, OWNER);
  const campaign = follower.open(Election.Campaign, { name, lease: 2n }, OWNER);
  const lock = follower.open(Lock.Lock, { name, lease: 3n }, OWNER);
  await sleep(100);
  await inOneBatch(cluster, async () => {
    await leader.call(Auth.RoleDelete, { role: "owner" }, ROOT);
    await leader.call(KV.Put, { key: first.leader!.key, value: bytes("new") }, ROOT);
  });
  for (const call of [observer, campaign, lock])
    assert.equal(await call.over, fail("permissionDenied"));
  assert.deepEqual(
    observer.answers.map(({ kv }) => bytesToText(kv!.value)),
    ["old"],
  );
  await sleep(100);
  assert.equal(follower.api.hub.counters.streams, 0);
});

serverTest("a snapshot that has waited for the disk needs the role root still", async (cluster) => {
  const { leader, enableAuth } = cluster;
  await enableAuth();
  await leader.call(Auth.UserGrantRole, { user: "owner", role: "root" }, ROOT);
  leader.diskMs = () => 20;
  const revoked = leader.call(Auth.UserRevokeRole, { name: "owner", role: "root" }, ROOT);
  const snapshot = leader.open(RPC.Maintenance.Snapshot, {}, OWNER);
  await revoked;
  assert.equal(await snapshot.over, fail("permissionDenied"));
});

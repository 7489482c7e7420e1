import assert from "node:assert/strict";
import { test } from "node:test";
import { textToBytes as bytes } from "../../common/base/index.ts";
import { api, CODE, type ErrorName, fail, MESSAGE_TYPE, RPC } from "../../wire/proto/index.ts";
import type { Method } from "../../../test/reliability/sim/scripted/call.ts";
import {
  GUEST,
  OWNER,
  READER,
  ROOT,
  serverTest,
  clusterTest,
} from "../../../test/reliability/sim/scripted/cluster.ts";
import type { Who } from "../../../test/reliability/sim/scripted/server.ts";
import { METHODS } from "./methods.ts";

const ALL = Object.values(RPC).flatMap(
  (service) => Object.values(service) as Method<object, object>[],
);
const methodOf = (name: string): Method<object, object> =>
  ALL.find(({ path }) => new RegExp(`[./]${name}$`).test(path))!;

const key = bytes("own/1");
const name = bytes("own/lock");
const candidate = { name, key, rev: 2, lease: 1n };

const CALLERS: readonly Who[] = [{}, { token: "unknown.1" }, GUEST, READER, OWNER, ROOT];
const [EMPTY, BAD, DENIED, OK] = ["userEmpty", "invalidAuthToken", "permissionDenied", "served"];

/** What each of `CALLERS` gets, and the requests for which that holds. */
const ACCESS: Record<string, [answers: string[], requests: Record<string, object>]> = {
  anybody: [
    [OK, OK, OK, OK, OK, OK],
    { Authenticate: {}, "Health/Check": {}, "Health/List": {}, "Health/Watch": {} },
  ],
  "anybody without a bad token": [[OK, BAD, OK, OK, OK, OK], { AuthStatus: {}, Txn: {} }],
  "any user": [
    [EMPTY, BAD, OK, OK, OK, OK],
    {
      LeaseGrant: { TTL: 60 },
      LeaseTimeToLive: { ID: 1n },
      LeaseKeepAlive: { ID: 9n },
      LeaseRevoke: { ID: 9n },
      MemberList: {},
      Status: {},
      Alarm: {},
      RevisionAt: {},
      Times: {},
      RevisionAges: {},
      Peers: {},
      Holders: {},
      "Policies/List": {},
    },
  ],
  "a reader of the keys": [
    [EMPTY, BAD, DENIED, OK, OK, OK],
    {
      Range: { key },
      RangeStream: { key },
      Txn: { failure: [{ requestRange: { key } }] },
      "Watch/Watch": { createRequest: { key } },
      Changes: { key },
      Rollback: { key, toRevision: 1, dryRun: true },
      Usage: { prefix: key },
      Leader: { name },
      LeaseTimeToLive: { ID: 1n, keys: true },
      LeaseLeases: {},
    },
  ],
  "a writer of the keys": [
    [EMPTY, BAD, DENIED, DENIED, OK, OK],
    {
      Put: { key },
      DeleteRange: { key },
      Txn: { failure: [{ requestPut: { key } }] },
      Rollback: { key: bytes("own/2"), toRevision: 1 },
      LeaseKeepAlive: { ID: 1n },
      Lock: { name },
      Unlock: { key },
      Campaign: { name },
      Proclaim: { leader: candidate },
      Resign: { leader: candidate },
      "Policies/Check": { key },
      Preview: { txn: { failure: [{ requestPut: { key } }] } },
      LeaseRevoke: { ID: 1n },
    },
  ],
  "the user in question": [
    [EMPTY, BAD, DENIED, DENIED, OK, OK],
    { UserGet: { name: "owner" }, RoleGet: { role: "owner" } },
  ],
  root: [
    [EMPTY, BAD, DENIED, DENIED, DENIED, OK],
    {
      Range: { key, rangeEnd: bytes("own1") },
      RangeStream: { key, rangeEnd: bytes("own1") },
      Changes: { key, rangeEnd: bytes("own1") },
      Rollback: { key, rangeEnd: bytes("own1"), toRevision: 1, dryRun: true },
      "Watch/Watch": { createRequest: { key, rangeEnd: bytes("own1") } },
      Usage: { prefix: bytes("own") },
      Alarm: { action: api.ALARM_ACTION.DEACTIVATE },
      Try: { name: "p" },
      ...withoutFields("Compact Hash HashKV Snapshot Defragment MoveLeader Downgrade"),
      ...withoutFields("Entries Activity MemberAdd MemberRemove MemberUpdate MemberPromote"),
      UserAdd: { name: "new" },
      ...withoutFields("UserList UserDelete UserChangePassword UserGrantRole UserRevokeRole"),
      ...withoutFields("RoleAdd RoleList RoleDelete RoleGrantPermission RoleRevokePermission"),
      ...withoutFields("AuthEnable AuthDisable"),
    },
  ],
};

function withoutFields(names: string): Record<string, object> {
  return Object.fromEntries(names.split(" ").map((one) => [one, {}]));
}

test("the table of access has every method that can refuse a caller", () => {
  const paths = Object.values(ACCESS).flatMap(([, requests]) =>
    Object.keys(requests).map((one) => methodOf(one).path),
  );
  const listed = new Set(paths);
  const missing = [...METHODS].filter(
    ([path, { needs }]) => needs !== "nothing" && !listed.has(path),
  );
  // Observe ends without an error, which election.test.ts shows.
  assert.deepEqual(
    missing.map(([path]) => path),
    [RPC.Election.Observe.path],
  );
});

for (const [who, [expected, requests]] of Object.entries(ACCESS)) {
  serverTest(`the requests that are open to ${who}`, async ({ leader, enableAuth, sleep }) => {
    await leader.call(RPC.Lease.LeaseGrant, { ID: 1n, TTL: 600 });
    await leader.put("own/leased", "", 1n);
    await leader.put("own/2");
    await enableAuth();
    for (const [method, request] of Object.entries(requests)) {
      const answers: string[] = [];
      for (const caller of CALLERS) {
        const call = leader.open(methodOf(method), request, caller);
        await sleep(10);
        const [first] = call.answers as Partial<api.WatchResponse>[];
        const text = first?.cancelReason ?? call.ended?.message ?? "";
        answers.push(
          [EMPTY, BAD, DENIED].find((one) => text.endsWith(fail(one as ErrorName).message)) ?? OK,
        );
        call.cancel();
      }
      assert.deepEqual({ method, answers }, { method, answers: expected });
    }
  });
}

const READS: readonly [method: string, request: object, waits: boolean][] = [
  ["Range", { key }, true],
  ["Range", { key, serializable: true }, false],
  ["RangeStream", { key }, true],
  ["RangeStream", { key, serializable: true }, false],
  ["Txn", { success: [{ requestRange: { key } }] }, true],
  ["Txn", { success: [{ requestRange: { key, serializable: true } }] }, false],
  ["MemberList", { linearizable: true }, true],
  ["MemberList", {}, false],
  ["Alarm", {}, true],
  ["Status", {}, false],
  ["AuthStatus", {}, true],
  ["Authenticate", {}, true],
  ["UserList", {}, true],
  ["Changes", { key }, true],
  ["Times", {}, true],
  ["Rollback", { key, toRevision: 1, dryRun: true }, true],
  ["Downgrade", { version: "3.6" }, true],
  ["Try", { name: "p", policy: bytes('{"version":1,"prefix":"a"}') }, true],
];

clusterTest(
  "a member that lags answers no linearizable read",
  async ({ leader, follower, sleep }) => {
    follower.drops = ({ type }) => type === MESSAGE_TYPE.app;
    await leader.put("own/1");
    const calls = READS.map(([method, request]) => follower.open(methodOf(method), request));
    await sleep(300);
    assert.deepEqual(
      calls.map(({ isOpen }, i) => READS[i]!.with(2, isOpen)),
      READS,
    );
    follower.drops = () => false;
    await sleep(500);
    assert.deepEqual(
      calls.filter(({ isOpen }) => isOpen),
      [],
    );
  },
);

clusterTest(
  "a leader that is cut off fails each linearizable read",
  async ({ leader, isolate }) => {
    isolate(leader);
    const reads = [...READS, ["LeaseTimeToLive", {}, true] as const];
    const outcomes = reads.map(([method, request]) => leader.outcome(methodOf(method), request));
    assert.deepEqual(
      await Promise.all(outcomes),
      reads.map(([, , waits]) => (waits ? "timeout" : "ok")),
    );
  },
);

serverTest("a malformed request ends only its call", async ({ leader }) => {
  const unread = /\/(Peers|Holders|RevisionAges)$|Policies\/List$/;
  for (const method of ALL.filter(({ path }) => METHODS.has(path) && !unread.test(path))) {
    const call = leader.open(method);
    call.onMessage(Uint8Array.of(0x0a, 0x7f), call);
    assert.equal(call.ended?.code, CODE.internal, method.path);
    assert.match(call.outcome, /^grpc: .*: proto: cannot parse invalid wire-format data$/);
  }
  await leader.put("a");
});

serverTest("a unary call takes exactly one request", async ({ leader }) => {
  for (const method of [methodOf("Put"), methodOf("Lock")]) {
    const empty = leader.open(method);
    empty.onHalfClose(empty);
    assert.equal(empty.outcome, "EOF");
    const twice = leader.open(method, { key, name });
    twice.write({ key: bytes("second"), name: bytes("second") });
    twice.onHalfClose(twice);
    await twice.over;
    assert.deepEqual([twice.outcome, await leader.list("second")], ["ok", []]);
  }
});

clusterTest(
  "a stream that needs a leader ends without one",
  async ({ follower, isolate, sleep }) => {
    const watch = follower.open(RPC.Watch.Watch, {}, { metadata: { hasleader: "true" } });
    isolate(follower);
    await sleep(6000);
    assert.equal(watch.outcome, "noLeader");
  },
);

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { textToBytes as bytes } from "../../../common/base/index.ts";
import { openAuditLog } from "../../../common/observe/index.ts";
import { CANCELED, DEADLINE_EXCEEDED } from "../../../wire/grpc/index.ts";
import { refusal } from "../../../wire/policy/index.ts";
import {
  api,
  CODE,
  decodeMessage,
  encodeMessage,
  fail,
  type Init,
  type Schema,
} from "../../../wire/proto/index.ts";
import { outcomeOfEnd } from "./outcome.ts";
import { Searches } from "./searches.ts";
import { SUBJECTS } from "./subjects.ts";
import { type AuditPort, METHODS } from "../index.ts";
import { FakeCall } from "../testkit.ts";
import { HOST, TestServer } from "../../serve/testkit.ts";

const folder = mkdtempSync(join(tmpdir(), "quord-audit-"));
// The timers of a server do not keep the process alive.
const alive = setInterval(() => {}, 60_000);
after(() => {
  clearInterval(alive);
  rmSync(folder, { recursive: true });
});

const SECRET = "hunter2";
const value = bytes(SECRET);
const SHOP = { key: bytes("shop/"), rangeEnd: bytes("shop0") };

interface Line {
  readonly method: string;
  readonly result: string;
  readonly ranges?: readonly { op: string; key: string }[];
  readonly [field: string]: unknown;
}

async function start(t: TestContext, policies: Record<string, object>, port?: AuditPort) {
  const lines: Line[] = [];
  const write = (fields: object): void => {
    assert.ok(!JSON.stringify(fields).includes(SECRET));
    lines.push(JSON.parse(JSON.stringify(fields)));
  };
  const dir = mkdtempSync(join(folder, "data-"));
  const server = await TestServer.start(
    dir,
    ["--bcrypt-cost=4"],
    HOST,
    port ?? { write, dropped: 0 },
  );
  t.after(() => server.stop());
  const begin = <T>(name: string, schema: Schema<T>, request: Init<T>, token?: string) => {
    const path = [...METHODS.keys()].find((one) => one.endsWith(`/${name}`) && SUBJECTS.has(one));
    const call = new FakeCall(path ?? name, token === undefined ? {} : { token });
    server.api.serve(call);
    call.onMessage(encodeMessage(schema, request), call);
    return call;
  };
  const put = (key: string, text = SECRET, lease = 0n) =>
    begin("Put", api.PutRequest, { key: bytes(key), value: bytes(text), lease }).over;
  const setPolicy = (name: string, policy: object) =>
    put(`quord-policies/${name}`, JSON.stringify({ version: 1, ...policy }));
  for (const [name, policy] of Object.entries(policies)) await setPolicy(name, policy);
  lines.length = 0;
  const brief = ({ method, ranges = [], result }: Line): string =>
    [method.split("/").at(-1), ...ranges.map(({ op, key }) => `${op} ${key}`), result].join(", ");
  return { server, lines, begin, put, setPolicy, taken: () => lines.splice(0).map(brief) };
}

test("every audited method exists", () => {
  assert.deepEqual(
    [...SUBJECTS.keys()].filter((path) => !METHODS.has(path)),
    [],
  );
});

test("`writes` gives a line to each kind of write under the prefix, and to nothing else", async (t) => {
  const { lines, begin, put, taken } = await start(t, {
    shop: { prefix: "shop/", audit: "writes" },
    other: { prefix: "other/", maxKeys: 9 },
  });
  await put("shop/a");
  assert.deepEqual(lines.splice(0), [
    {
      user: "",
      address: "test",
      method: "/etcdserverpb.KV/Put",
      policies: ["shop"],
      ranges: [{ op: "put", key: "shop/a" }],
      request_bytes: 17,
      response_bytes: 28,
      result: "ok",
      revision: 4,
    },
  ]);
  await put("other/a");
  await put("shop/refused", SECRET, 99n);
  await begin("Range", api.RangeRequest, SHOP).over;
  await begin("UserAdd", api.AuthUserAddRequest, { name: "u", password: SECRET }).over;
  await begin("Txn", api.TxnRequest, { success: [{ requestRange: SHOP }] }).over;
  assert.deepEqual(taken(), []);
  const nested = { success: [{ requestPut: { key: bytes("shop/b"), value } }] };
  await begin("Txn", api.TxnRequest, { success: [{ requestTxn: nested }] }).over;
  await begin("DeleteRange", api.DeleteRangeRequest, { key: bytes("s"), rangeEnd: bytes("t") })
    .over;
  assert.deepEqual([lines[0]!.succeeded, lines[1]!.deleted], [true, 2]);
  await begin("Rollback", api.RollbackRequest, { ...SHOP, toRevision: 4, dryRun: true }).over;
  await begin("Rollback", api.RollbackRequest, { ...SHOP, toRevision: 4 }).over;
  for (const ID of [7n, 8n])
    await begin("/etcdserverpb.Lease/LeaseGrant", api.LeaseGrantRequest, { ID, TTL: 600 }).over;
  await begin("Lock", api.LockRequest, { name: bytes("shop/lock"), lease: 7n }).over;
  await begin("Unlock", api.UnlockRequest, { key: bytes("shop/lock/7") }).over;
  await begin("Campaign", api.CampaignRequest, { name: bytes("shop/e"), lease: 7n, value }).over;
  for (const ID of [7n, 8n]) await begin("LeaseRevoke", api.LeaseRevokeRequest, { ID }).over;
  assert.deepEqual(taken(), [
    "Txn, put shop/b, ok",
    "DeleteRange, delete s, ok",
    "Rollback, write shop/a, ok",
    "Lock, put shop/lock/7, ok",
    "Unlock, delete shop/lock/7, ok",
    "Campaign, put shop/e/7, ok",
    "LeaseRevoke, delete shop/e/7, ok",
  ]);
});

test("`all` adds reads, history, refusals, and each watch, also on an older stream", async (t) => {
  const { lines, begin, put, setPolicy, taken } = await start(t, {});
  const stream = begin("Watch", api.WatchRequest, { createRequest: SHOP });
  await setPolicy("shop", { prefix: "shop/", audit: "all", maxDelete: 0 });
  for (const startRevision of [0, -1]) {
    stream.onMessage(
      encodeMessage(api.WatchRequest, { createRequest: { ...SHOP, startRevision } }),
      stream,
    );
  }
  await put("shop/a");
  await begin("Range", api.RangeRequest, SHOP).over;
  await begin("RangeStream", api.RangeRequest, SHOP).over;
  await begin("Changes", api.ChangesRequest, SHOP).over;
  await begin("DeleteRange", api.DeleteRangeRequest, SHOP).over;
  stream.end(CANCELED);
  assert.equal(lines.at(-1)!.error, "policy shop, maxDelete");
  assert.deepEqual(taken(), [
    "Watch, read shop/, ok",
    "Watch, read shop/, refused",
    "Put, put shop/a, ok",
    "Range, read shop/, ok",
    "RangeStream, read shop/, ok",
    "Changes, read shop/, ok",
    "DeleteRange, delete shop/, refused",
  ]);
});

test("the empty prefix covers log-ins, users, members and snapshots, without their secrets", async (t) => {
  const { lines, begin } = await start(t, { all: { prefix: "", audit: "all" } });
  await begin("UserAdd", api.AuthUserAddRequest, { name: "root", password: SECRET }).over;
  await begin("UserGrantRole", api.AuthUserGrantRoleRequest, { user: "root", role: "root" }).over;
  await begin("AuthEnable", api.AuthEnableRequest, {}).over;
  await begin("Authenticate", api.AuthenticateRequest, { name: SECRET, password: "root" }).over;
  const login = begin("Authenticate", api.AuthenticateRequest, { name: "root", password: SECRET });
  await login.over;
  const { token } = decodeMessage(api.AuthenticateResponse, login.sent[0]!);
  await begin("MemberAdd", api.MemberAddRequest, { peerURLs: [`http://u:${SECRET}@127.0.0.1:1`] })
    .over;
  await begin("Snapshot", api.SnapshotRequest, {}, token).over;
  await begin("UserDelete", api.AuthUserDeleteRequest, { name: "u" }, SECRET).over;
  await begin("AuthDisable", api.AuthDisableRequest, {}, token).over;
  assert.ok(!JSON.stringify(lines).includes(token));
  assert.deepEqual(
    lines.map(({ method, user, target, result }) => [method.split("/")[2], user, target, result]),
    [
      ["UserAdd", "", { user: "root" }, "ok"],
      ["UserGrantRole", "", { user: "root", role: "root" }, "ok"],
      ["AuthEnable", "", undefined, "ok"],
      ["Authenticate", "", undefined, "refused"],
      ["Authenticate", "", { user: "root" }, "ok"],
      ["MemberAdd", "", { peer_urls: "127.0.0.1:1" }, "refused"],
      ["Snapshot", "root", undefined, "ok"],
      ["UserDelete", "", { user: "u" }, "refused"],
      ["AuthDisable", "root", undefined, "ok"],
    ],
  );
});

test("a change that ends an audit is audited, and nothing after it", async (t) => {
  const audited = { prefix: "shop/", audit: "writes" };
  const { begin, put, setPolicy, taken } = await start(t, { shop: audited });
  await setPolicy("other", { prefix: "other/" });
  await put("quord-policies/shop", SECRET);
  await setPolicy("shop", { prefix: "shop/" });
  await put("shop/a");
  await setPolicy("shop", audited);
  await begin("DeleteRange", api.DeleteRangeRequest, {
    key: bytes("quord-policies/s"),
    rangeEnd: bytes("r"),
  }).over;
  await put("shop/a");
  assert.deepEqual(taken(), [
    "Put, put quord-policies/shop, refused",
    "Put, put quord-policies/shop, ok",
    "DeleteRange, delete quord-policies/s, ok",
  ]);
});

test("a write whose call ends before its answer has one line, with the result unknown", async (t) => {
  const { begin, put, taken } = await start(t, { shop: { prefix: "shop/", audit: "writes" } });
  const tooLarge = {
    code: CODE.resourceExhausted,
    message: "grpc: received message larger than max",
  };
  const ends = [CANCELED, DEADLINE_EXCEEDED, fail("timeout"), tooLarge];
  for (const status of ends) begin("Put", api.PutRequest, { key: bytes("shop/a") }).end(status);
  await put("elsewhere");
  assert.deepEqual(
    taken(),
    ends.map(() => "Put, put shop/a, unknown"),
  );
});

test("an error that may quote a value is not repeated", () => {
  assert.deepEqual(outcomeOfEnd(refusal("shop", "schema", SECRET)), {
    result: "refused",
    error: "policy shop, schema",
  });
  assert.equal(outcomeOfEnd({ code: CODE.internal, message: SECRET }).error, "Internal");
});

test("the line of a big txn is bounded, and a write cannot hide in it", async (t) => {
  const { lines, begin } = await start(t, { shop: { prefix: "shop/", audit: "all" } });
  const long = { requestPut: { key: bytes(`shop/${"k".repeat(9000)}`) } };
  for (const length of [100, 5000]) {
    const reads = Array.from({ length }, () => ({ requestRange: SHOP }));
    await begin("Txn", api.TxnRequest, { success: [...reads, long] }).over;
  }
  while (lines.length < 2) await nextTurn();
  const [big, huge] = lines;
  assert.deepEqual(
    [big!.ranges!.length, big!.more_ranges, big!.ranges![0]!.key.length],
    [16, 85, 257],
  );
  assert.deepEqual([huge!.more_ranges, huge!.ranges![0]!.op], [4985, "put"]);
});

test("45,000 quick calls give 45,000 lines", async (t) => {
  const path = join(folder, "audit.log");
  const log = openAuditLog(path, undefined);
  const { server } = await start(t, { shop: { prefix: "shop/", audit: "all" } }, log);
  for (let i = 0; i < 45_000; i++) {
    const request = { key: bytes(`shop/${i}`), serializable: true };
    server.begin("/etcdserverpb.KV/Range", [api.RangeRequest, request]);
    if (i % 50 === 0) await nextTurn();
  }
  assert.deepEqual([await log.close(), log.dropped], [0, 0]);
  const lines = readFileSync(path, "utf8").trimEnd().split("\n");
  assert.equal(lines.length, 45_000);
  assert.ok(lines.every((line, i) => line.includes(`"shop/${i}"`)));
});

test("a write that is stored although the quota refuses it has a line", async (t) => {
  const { server, put, taken } = await start(t, { shop: { prefix: "shop/", audit: "writes" } });
  const writing = put("shop/a");
  t.mock.method(server.member.state.quota, "hasSpace", () => false);
  assert.deepEqual(await writing, fail("noSpace"));
  assert.equal(server.member.state.store.count(SHOP.key, SHOP.rangeEnd), 1);
  assert.deepEqual(taken(), ["Put, put shop/a, unknown"]);
});

test("a lock that fails after it has stored its key has a line", async (t) => {
  const { server, begin, taken } = await start(t, { shop: { prefix: "shop/", audit: "writes" } });
  const lock = () => begin("Lock", api.LockRequest, { name: bytes("shop/lock") }).over;
  await lock();
  // There is memory for the key, but not for the watch.
  server.memory.leave(64 * 1024);
  const before = server.member.state.store.currentRevision;
  assert.equal((await lock()).message, fail("tooManyRequests").message);
  assert.ok(server.member.state.store.currentRevision > before);
  assert.deepEqual(taken(), ["Lock, put shop/lock/, ok", "Lock, put shop/lock/, refused"]);
});

test("the trial of a policy is a read of its prefix", async (t) => {
  const { begin, taken } = await start(t, { shop: { prefix: "shop/", audit: "all" } });
  const policy = bytes('{"version":1,"prefix":"shop/"}');
  await begin("/quordpb.Policies/Try", api.PolicyTryRequest, { name: "p", policy }).over;
  assert.deepEqual(taken(), ["Try, read shop/, ok"]);
});

test("a list of URLs that is too long for a member is not decoded", async (t) => {
  const { lines, begin } = await start(t, { all: { prefix: "", audit: "all" } });
  const peerURLs = Array.from({ length: 100_000 }, () => "a");
  await begin("MemberAdd", api.MemberAddRequest, { peerURLs }).over;
  await begin("MemberUpdate", api.MemberUpdateRequest, { ID: 1n, peerURLs }).over;
  assert.deepEqual(
    lines.map(({ target, result }) => [target, result]),
    [
      [undefined, "refused"],
      [undefined, "refused"],
    ],
  );
});

const TEAMS = {
  shop: { prefix: "shop/", audit: "writes" },
  billing: { prefix: "billing/", audit: "all" },
};
const putOf = (key: string, lease = 0n) => ({ requestPut: { key: bytes(key), lease } });

test("a large txn and a large lease count only for the policies of their keys", async (t) => {
  const { server, lines, begin } = await start(t, TEAMS);
  for (const last of ["other/a", "billing/a"]) {
    await begin("/etcdserverpb.Lease/LeaseGrant", api.LeaseGrantRequest, { ID: 7n, TTL: 600 }).over;
    const groups = Array.from({ length: 60 }, (_, i) => ({
      requestTxn: { success: Array.from({ length: 60 }, (__, j) => putOf(`shop/${i}/${j}`, 7n)) },
    }));
    await begin("Txn", api.TxnRequest, { success: [...groups, putOf(last, 7n)] }).over;
    await begin("LeaseRevoke", api.LeaseRevokeRequest, { ID: 7n }).over;
  }
  server.api.flushAudit();
  assert.deepEqual(
    lines.map(({ policies, more_ranges, result }) => `${policies} ${more_ranges} ${result}`),
    ["shop 3584 ok", "shop 3584 ok", "shop,billing 3585 ok", "shop,billing 3585 ok"],
  );
});

test("without memory for a search, only a request with many keys has a line without them", async (t) => {
  const { lines, begin } = await start(t, TEAMS);
  t.mock.method(Searches.prototype, "reserve", () => false);
  await begin("Txn", api.TxnRequest, { success: [putOf("shop/a")] }).over;
  const success = Array.from({ length: 5000 }, () => putOf("shop/a"));
  await begin("Txn", api.TxnRequest, { success }).over;
  assert.deepEqual(
    lines.map(({ policies, too_many_keys }) => [policies, too_many_keys]),
    [
      [["shop"], undefined],
      [[], true],
    ],
  );
});

test("a txn lists the branches that have run, or both if that is not known", async (t) => {
  const { begin, taken } = await start(t, TEAMS);
  const never = [{ key: bytes("other"), version: 9 }];
  const inner = { compare: never, success: [putOf("billing/a")], failure: [putOf("shop/a")] };
  const last = { success: [putOf("shop/b")], failure: [putOf("billing/b")] };
  const success = [{}, { success: [{ requestTxn: inner }] }, last].map((requestTxn) => ({
    requestTxn,
  }));
  await begin("Txn", api.TxnRequest, { success }).over;
  await begin("Txn", api.TxnRequest, { compare: never, success }).over;
  begin("Txn", api.TxnRequest, inner).end(CANCELED);
  assert.deepEqual(taken(), [
    "Txn, put shop/a, put shop/b, ok",
    "Txn, put billing/a, put shop/a, unknown",
  ]);
});

test("a long answer is not copied to find its nested branches", async (t) => {
  const { begin, put, taken } = await start(t, TEAMS);
  await put("other", "x".repeat(1024 * 1024));
  const reads = Array.from({ length: 5 }, () => ({ requestRange: { key: bytes("other") } }));
  const requestTxn = { success: [putOf("shop/a")], failure: [putOf("shop/b")] };
  const txn = { success: [...reads, { requestTxn }], failure: [putOf("billing/a")] };
  await begin("Txn", api.TxnRequest, txn).over;
  assert.deepEqual(taken(), ["Txn, put shop/a, put shop/b, ok"]);
});

test("a rollback or a lock around a prefix is no write to it", async (t) => {
  const { lines, begin, put } = await start(t, {
    a: { prefix: "shop/a/", audit: "writes" },
    b: { prefix: "shop/b/", audit: "writes" },
  });
  await put("shop/a/1");
  for (let i = 0; i < 2; i++)
    await begin("Rollback", api.RollbackRequest, { ...SHOP, toRevision: 3 }).over;
  await begin("Lock", api.LockRequest, { name: bytes("shop") }).over;
  assert.deepEqual(
    lines.map(({ policies }) => policies),
    [["a"], ["a"]],
  );
  assert.deepEqual(lines[1]!.target, { key: "shop/", end: "shop0", revision: 3 });
});

test("calls that hand out a prefix, or change who may use it, count for its policy", async (t) => {
  const { lines, begin } = await start(t, TEAMS);
  await begin("UserAdd", api.AuthUserAddRequest, { name: "u" }).over;
  for (const [role, perm] of [
    ["r", SHOP],
    ["other", { key: bytes("other") }],
  ] as const) {
    await begin("RoleAdd", api.AuthRoleAddRequest, { name: role }).over;
    await begin("RoleGrantPermission", api.AuthRoleGrantPermissionRequest, { name: role, perm })
      .over;
    await begin("UserGrantRole", api.AuthUserGrantRoleRequest, { user: "u", role }).over;
  }
  await begin("UserChangePassword", api.AuthUserChangePasswordRequest, {
    name: "u",
    password: SECRET,
  }).over;
  await begin("RoleDelete", api.AuthRoleDeleteRequest, { role: "r" }).over;
  await begin("UserGrantRole", api.AuthUserGrantRoleRequest, { user: "u", role: "root" }).over;
  await begin("AuthDisable", api.AuthDisableRequest, {}).over;
  await begin("Snapshot", api.SnapshotRequest, {}).over;
  begin("Entries", api.SnapshotRequest, {}).end(CANCELED);
  await begin("MemberAdd", api.MemberAddRequest, { peerURLs: ["no URL"] }).over;
  assert.deepEqual(
    lines.map(
      ({ method, ranges, policies }) => `${method.split("/")[2]} ${ranges![0]!.op} ${policies}`,
    ),
    [
      "RoleGrantPermission grant shop",
      "UserGrantRole grant shop",
      "UserChangePassword grant shop",
      "RoleDelete revoke shop",
      "UserGrantRole grant billing,shop",
      "AuthDisable grant billing,shop",
      "Snapshot read billing",
      "Entries read billing",
      "MemberAdd grant billing,shop",
    ],
  );
});

test("a request has its line also if its call began before the audit", async (t) => {
  const { server, setPolicy, taken } = await start(t, {});
  const call = new FakeCall("/etcdserverpb.KV/Put");
  server.api.serve(call);
  await setPolicy("shop", TEAMS.shop);
  call.onMessage(encodeMessage(api.PutRequest, { key: bytes("shop/a") }), call);
  await call.over;
  assert.deepEqual(taken(), ["Put, put shop/a, ok"]);
});

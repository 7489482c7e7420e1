import assert from "node:assert/strict";
import { test } from "node:test";
import { Arena, EMPTY_BYTES, textToBytes } from "../../common/base/index.ts";
import {
  api,
  CONF_CHANGE_TYPE,
  encodeConfChange,
  encodeInternalRequest,
  encodeMessage,
  ENTRY_TYPE,
  type Entry,
  REQUEST,
  V2Request,
} from "../../wire/proto/index.ts";
import { v2StoreJson } from "../../storage/wal/index.ts";
import {
  type ClusterMember,
  confStateOf,
  memberToJson,
  promotionToJson,
} from "../cluster/index.ts";
import { member } from "../cluster/testkit.ts";
import { Audit, isOfOlderRelease } from "./audit.ts";
import { Bench } from "./testkit.ts";

type Logged = Pick<Entry, "type" | "data">;

const { addNode, addLearner, removeNode, updateNode } = CONF_CHANGE_TYPE;
const learner = (id: bigint) => member(id, { isLearner: true });

function change(
  type: (typeof CONF_CHANGE_TYPE)[keyof typeof CONF_CHANGE_TYPE],
  nodeId: bigint,
  context = "",
): Logged {
  const data = encodeConfChange({ id: 0n, type, nodeId, context: textToBytes(context) });
  return { type: ENTRY_TYPE.confChange, data };
}

const add = (one: ClusterMember) =>
  change(one.isLearner ? addLearner : addNode, one.id, memberToJson(one));

function request(field: number, body: Uint8Array): Logged {
  const data = encodeInternalRequest(new Arena(), field, body, { member: 1, sequence: 1 });
  return { type: ENTRY_TYPE.normal, data };
}

function benchWith(members: readonly ClusterMember[], removedIds: readonly bigint[] = []): Bench {
  const bench = new Bench();
  bench.state.members.setRoster({ members, removedIds });
  return bench;
}

/** Reads a log from its beginning; the page file holds the entries up to `storedIndex`. */
function audited(
  { state: { members, auth } }: Bench,
  log: Logged[],
  storedIndex = log.length,
): Audit {
  const start = { meta: { index: 0, term: 0, confState: confStateOf([]) }, data: EMPTY_BYTES };
  const audit = new Audit({ members, auth, storedIndex }, start, { learnersMax: 1 });
  for (const [at, entry] of log.entries()) audit.read({ ...entry, index: at + 1, term: 2 });
  return audit;
}

test("the log decides about members, roles and URLs", () => {
  const moved = member(1n, { peerUrls: ["http://new:1"] });
  const audit = audited(benchWith([member(1n), learner(2n), member(9n)]), [
    add(member(1n)),
    add(learner(2n)),
    change(addNode, 2n, promotionToJson(2n)),
    add(learner(3n)),
    change(updateNode, 1n, memberToJson(moved)),
  ]);
  assert.deepEqual(audit.correction.roster.members, [moved, member(2n), learner(3n)]);
  assert.deepEqual(audit.faults, [
    "member 9 is in the database file, but not in the cluster",
    "member 1 is at http://new:1, but at http://m1:2380 in the database file",
    "member 2 is a voter, but a learner in the database file",
    "member 3 is in the cluster, but not in the database file",
  ]);
});

test("a second learner counts only if the cluster accepted it then", () => {
  const all = [member(1n), learner(2n), learner(3n)];
  for (const stored of [all, all.slice(0, 2)]) {
    assert.deepEqual(audited(benchWith(stored), all.map(add)).correction.roster.members, stored);
  }
});

test("a removal that a page file of 3.4 has beyond its index still reaches raft", () => {
  const bench = benchWith([member(1n)], [2n]);
  const removal = change(removeNode, 2n);
  const audit = audited(bench, [add(member(1n)), add(member(2n)), removal], 2);
  assert.deepEqual(audit.faults, []);
  bench.state.correct(audit.correction);
  const told: bigint[] = [];
  bench.state.applyConfChange({ ...removal, index: 3, term: 2 }, ({ nodeId }) => {
    told.push(nodeId);
    return confStateOf([member(1n)]);
  });
  assert.deepEqual(told, [2n]);
});

test("removed members stay removed when the snapshot does not list them", () => {
  const { members, auth } = benchWith([member(1n)], [1n, 2n]).state;
  members.setVersion("3.6.0", { store: true });
  const meta = { index: 5, term: 1, confState: confStateOf([member(1n)]) };
  const snapshot = { meta, data: textToBytes('{"Root":{}}') };
  for (const storedIndex of [5, 6]) {
    const audit = new Audit({ members, auth, storedIndex }, snapshot, { learnersMax: 1 });
    audit.read({ ...add(member(3n)), index: 6, term: 1 });
    assert.deepEqual(audit.correction.roster.removedIds, [2n]);
  }
});

test("a refused member stays out when an earlier quord's snapshot has later members", () => {
  const { members, auth } = benchWith([member(1n)], [2n]).state;
  const meta = { index: 5, term: 1, confState: confStateOf([member(1n)]) };
  const data = v2StoreJson([member(1n)], "3.5.0", [2n]);
  const audit = new Audit({ members, auth, storedIndex: 8 }, { meta, data }, { learnersMax: 1 });
  const twin = { ...member(2n), id: 3n };
  const log = [add(member(2n)), add(twin), change(removeNode, 2n), add(member(4n))];
  for (const [at, entry] of log.entries()) audit.read({ ...entry, index: 6 + at, term: 1 });
  assert.deepEqual(audit.correction.roster.members, [member(1n)]);
  assert.deepEqual(audit.latest.members, [member(1n), member(4n)]);
});

test("a voter without a URL is refused", () => {
  const meta = { index: 5, term: 1, confState: confStateOf([member(1n), member(2n)]) };
  const { state } = benchWith([member(1n)]);
  assert.throws(
    () => new Audit(state, { meta, data: EMPTY_BYTES }, { learnersMax: 1 }),
    /member 2, whose URL/,
  );
});

test("v2 writes are refused, applied or not, and other v2 requests pass", () => {
  const v2 = (method: string): Logged => ({
    type: ENTRY_TYPE.normal,
    data: encodeMessage(V2Request, { method, path: "/1/a" }),
  });
  for (const storedIndex of [0, 1]) {
    for (const write of ["PUT", "POST"].map(v2)) {
      assert.throws(() => audited(new Bench(), [write], storedIndex), /key .a of the v2 API/);
    }
    assert.doesNotThrow(() =>
      audited(new Bench(), ["SYNC", "QGET", "DELETE"].map(v2), storedIndex),
    );
  }
});

test("a password in clear is refused only where it would have to be hashed", () => {
  const ann = { name: "ann", password: "secret" };
  const added = request(REQUEST.authUserAdd, encodeMessage(api.AuthUserAddRequest, ann));
  const deleted = request(REQUEST.authUserDelete, encodeMessage(api.AuthUserDeleteRequest, ann));
  const changed = request(
    REQUEST.authUserChangePassword,
    encodeMessage(api.AuthUserChangePasswordRequest, ann),
  );
  const bench = new Bench();
  const says = /sets a password in the form of etcd 3.4/;
  assert.equal(audited(bench, [added, changed, deleted]).unsendableIndex, 2);
  assert.throws(() => audited(bench, [added], 0), says);
  assert.throws(() => bench.apply(REQUEST.authUserAdd, api.AuthUserAddRequest, ann), says);
  bench.apply(REQUEST.authUserAdd, api.AuthUserAddRequest, {
    name: "ann",
    hashedPassword: "aGFzaA==",
  });
  assert.doesNotThrow(() => audited(bench, [added], 0));
  assert.throws(() => audited(bench, [changed], 0), says);
  assert.throws(() => audited(bench, [deleted, added], 0), says);
});

test("a user without a password is added, although etcd logs a password that came with it", () => {
  const ann = { name: "ann", password: "unused", options: { noPassword: true } };
  const added = request(REQUEST.authUserAdd, encodeMessage(api.AuthUserAddRequest, ann));
  const bench = new Bench();
  assert.equal(audited(bench, [added], 0).unsendableIndex, 0);
  bench.apply(REQUEST.authUserAdd, api.AuthUserAddRequest, ann);
  assert.equal(bench.state.auth.users.get("ann")?.password.length, 0);
});

test("a name that is not UTF-8 is no reason to refuse a log", () => {
  const name = Uint8Array.of(0x0a, 1, 0xe9);
  const { authUserAdd, authUserChangePassword, authUserDelete } = REQUEST;
  const log = [authUserAdd, authUserChangePassword, authUserDelete].map((f) => request(f, name));
  assert.equal(audited(new Bench(), log, 0).unsendableIndex, 0);
});

test("a page file is audited if the cluster's version or its own is below 3.7", () => {
  for (const [cluster, storage, expected] of [
    ["3.7.0", "3.7.0", false],
    ["3.6.0", "3.7.0", true],
    ["3.7.0", "3.6.0", true],
  ] as const) {
    const { members } = new Bench().state;
    members.setVersion(cluster, { store: true });
    members.setStorageVersion(storage);
    assert.equal(isOfOlderRelease(members), expected);
  }
});

test("a snapshot with keys of the v2 API is refused", () => {
  const meta = { index: 1, term: 1, confState: confStateOf([]) };
  const data = textToBytes('{"Root":{"Children":{"1":{"Children":{"config":{}}}}}}');
  assert.throws(
    () => new Audit(new Bench().state, { meta, data }, { learnersMax: 1 }),
    /such as .config/,
  );
});

test("a correction has the names that the log has published, and replaces the stored members", () => {
  const bench = benchWith([member(9n)]);
  const named = encodeMessage(api.ClusterMemberAttrSetRequest, {
    memberID: 1n,
    memberAttributes: { name: "n" },
  });
  const log = [add(member(1n)), request(REQUEST.clusterMemberAttrSet, named)];
  bench.state.correct(audited(bench, log).correction);
  assert.deepEqual(bench.state.members.list(), [member(1n, { name: "n" })]);
  bench.state.beforeCommit();
  assert.ok(bench.db.bucket("meta").get(textToBytes("confState")));
});

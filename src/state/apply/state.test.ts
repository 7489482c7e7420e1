import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesToText, EMPTY_BYTES, Prng, textToBytes } from "../../common/base/index.ts";
import { toEnd } from "../../common/base/testkit.ts";
import { api, decodeMessage, ENTRY_TYPE, type Init } from "../../wire/proto/index.ts";
import { TestFile } from "../../storage/mvcc/testkit.ts";
import { assembleState, readState } from "./assemble.ts";
import { Bench, entryData, keys, outcome, SETTINGS } from "./testkit.ts";

const value = textToBytes("new");

/** The store is at revision 3, with a=v on lease 1, and b=v. Lease 2 has no keys. */
function fixture(): Bench {
  const bench = new Bench();
  for (const id of [1n, 2n]) bench.grant(id);
  bench.put("a", 1n);
  bench.put("b");
  return bench;
}

const pairText = (pair: api.KeyValue): string =>
  `${bytesToText(pair.key)}=${bytesToText(pair.value)}@${pair.lease}`;

/** The pairs of a, b and c. The lessor must agree with their leases. */
function contentOf({ state: { store, lessor } }: Bench): string {
  const pairs = [..."abc"].map(textToBytes).flatMap((key) => {
    const record = store.get(key);
    const pair = record && decodeMessage(api.KeyValue, record);
    assert.equal(lessor.leaseOf(key), pair?.lease ?? 0n);
    return pair ? [pairText(pair)] : [];
  });
  return pairs.join(" ");
}

const UNCHANGED = "a=v@1 b=v@0";
const [a, c] = [keys("a"), keys("c")];

const PUTS: readonly (readonly [
  string,
  Init<api.PutRequest>,
  content: string,
  previous?: string,
])[] = [
  ["without a lease detaches its key", { ...a, value }, "a=new@0 b=v@0"],
  ["moves its key to its lease", { ...a, value, lease: 2n }, "a=new@2 b=v@0"],
  ["can keep the lease", { ...a, value, ignoreLease: true }, "a=new@1 b=v@0"],
  ["can keep the value", { ...a, ignoreValue: true, lease: 2n }, "a=v@2 b=v@0"],
  ["can return the previous pair", { ...a, value, prevKv: true }, "a=new@0 b=v@0", "a=v@1"],
  ["of a new key returns no pair", { ...c, value, prevKv: true }, "a=v@1 b=v@0 c=new@0"],
];

for (const [claim, put, content, previous] of PUTS) {
  test(`a put ${claim}, alone and in a txn`, () => {
    const [alone, inTxn] = [fixture(), fixture()];
    const { message } = inTxn.send({ txn: { success: [{ requestPut: put }] } });
    for (const { header, prevKv } of [
      decodeMessage(api.PutResponse, alone.send({ put }).message!),
      decodeMessage(api.TxnResponse, message!).responses[0]!.responsePut!,
    ])
      assert.deepEqual([header?.revision, prevKv && pairText(prevKv)], [4, previous]);
    assert.deepEqual([alone, inTxn].map(contentOf), [content, content]);
  });
}

for (const [what, put, error] of [
  ["on a missing lease", { ...a, lease: 9n }, "leaseNotFound"],
  ["that keeps the value of a missing key", { ...c, ignoreValue: true }, "keyNotFound"],
  ["that keeps the lease of a missing key", { ...c, ignoreLease: true }, "keyNotFound"],
] as const) {
  test(`a put ${what} fails its whole txn, unless its branch does not run`, () => {
    const bench = fixture();
    const ops = [{ requestDeleteRange: keys("b") }, { requestPut: put }];
    assert.equal(outcome(bench.send({ put })), error);
    assert.equal(bench.txn(...ops), error);
    assert.equal(bench.txn({ requestTxn: { success: ops } }), error);
    assert.equal(bench.txn({ requestTxn: { failure: ops } }), "done");
    assert.equal(contentOf(bench), UNCHANGED);
  });
}

for (const [claim, deleteRange, content, reply] of [
  ["of a missing key makes no revision", c, UNCHANGED, [3, 0, []]],
  ["ends before the end of its range", keys("a-b"), "b=v@0", [4, 1, []]],
  ["can return its pairs", { ...keys("a-c"), prevKv: true }, "", [4, 2, ["a=v@1", "b=v@0"]]],
] as const) {
  test(`a delete ${claim}, alone and in a txn`, () => {
    const [alone, inTxn] = [fixture(), fixture()];
    const { message } = inTxn.send({ txn: { success: [{ requestDeleteRange: deleteRange }] } });
    for (const { header, deleted, prevKvs } of [
      decodeMessage(api.DeleteRangeResponse, alone.send({ deleteRange }).message!),
      decodeMessage(api.TxnResponse, message!).responses[0]!.responseDeleteRange!,
    ])
      assert.deepEqual([header?.revision, deleted, prevKvs.map(pairText)], reply);
    assert.deepEqual([alone, inTxn].map(contentOf), [content, content]);
  });
}

test("a revoke deletes the keys of its lease, and makes a revision only if there are some", () => {
  const bench = fixture();
  const { store } = bench.state;
  assert.deepEqual([bench.revoke(2n), store.currentRevision], ["done", 3]);
  assert.deepEqual([bench.revoke(1n), store.currentRevision], ["done", 4]);
  assert.deepEqual([bench.revoke(1n), contentOf(bench)], ["leaseNotFound", "b=v@0"]);
  assert.equal(bench.restart().lessor.size, 0);
});

test("a grant answers with the TTL that counts, and the lease runs from that moment", () => {
  const bench = new Bench();
  const { lessor } = bench.restart({ clock: () => 500 });
  toEnd(lessor.promote(0, 0));
  bench.term = 7;
  const { message } = bench.send({ leaseGrant: { ID: 5n, TTL: 1 } });
  const { header, ID, TTL } = decodeMessage(api.LeaseGrantResponse, message!);
  assert.deepEqual(header, { clusterId: 1n, memberId: 2n, revision: 1, raftTerm: 7 });
  assert.deepEqual([ID, TTL, lessor.get(5n)?.expiresAt], [5n, 2, 2500]);
  assert.deepEqual([bench.grant(5n), bench.grant(0n)], ["leaseExist", "leaseNotFound"]);
});

test("a setting stores checkpoints whatever the cluster version is", () => {
  const bench = new Bench();
  bench.restart({ persistCheckpoints: true });
  bench.grant(1n);
  const checkpoints = [9n, 1n].map((ID) => ({ ID, remainingTTL: 40 }));
  bench.setUp({ leaseCheckpoint: { checkpoints } });
  assert.equal(bench.restart().lessor.get(1n)?.remainingSeconds, 40);
});

test("a compaction needs a revision after the last one, and not in the future", () => {
  const bench = fixture();
  assert.deepEqual(
    [4, 3, 3].map((revision) => bench.compact(revision)),
    ["futureRev", "done", "compacted"],
  );
});

test("an alarm is named in the reply, and outlasts a restart", () => {
  const bench = new Bench();
  const raised = { memberID: 7n, alarm: api.ALARM_TYPE.NOSPACE };
  const { message } = bench.send({ alarm: { ...raised, action: api.ALARM_ACTION.ACTIVATE } });
  assert.deepEqual(decodeMessage(api.AlarmResponse, message!).alarms, [raised]);
  assert.deepEqual(bench.restart().alarms.list(), [raised]);
});

test("only a request that changes a key is published", () => {
  const published: number[] = [];
  const bench = new Bench(0, ({ revision }) => published.push(revision));
  bench.setUp({ put: a }, { deleteRange: c }, { txn: {} }, { deleteRange: a });
  assert.deepEqual(published, [2, 3]);
});

test("a new leader's empty entry moves the position, and answers no request", () => {
  const bench = fixture();
  bench.term = 2;
  bench.applyData(EMPTY_BYTES);
  const { appliedIndex, appliedTerm, request } = bench.state;
  assert.deepEqual([appliedIndex, appliedTerm, request.sequence], [5, 2, 0]);
});

test("a replay skips exactly the entries that the page file holds", () => {
  const bench = fixture();
  const state = bench.restart();
  assert.deepEqual([state.storedIndex, state.storedTerm, state.appliedTerm], [4, 1, 1]);
  for (let index = 1; index <= 4; index++) bench.deleteRange("a");
  assert.deepEqual([contentOf(bench), state.hasUnstoredIndex], [UNCHANGED, false]);
  bench.deleteRange("a");
  assert.deepEqual([contentOf(bench), state.hasUnstoredIndex], ["b=v@0", true]);
});

test("while a revoke waits for a page, no lease outlives its keys", () => {
  const file = new TestFile({ prng: new Prng(1), missEvery: 3 });
  const state = assembleState(file.db, SETTINGS);
  file.run(readState(state, file.db));
  const send = (request: Init<api.InternalRaftRequest>, between?: () => void): void => {
    const index = state.appliedIndex + 1;
    const entry = { type: ENTRY_TYPE.normal, term: 1, index, data: entryData(request) };
    const applied = state.apply(entry, { has: () => true });
    if ("next" in applied) file.run(applied, between);
  };
  for (let ID = 1n; ID <= 100n; ID++) send({ leaseGrant: { ID, TTL: 60 } });
  for (let ID = 1n; ID <= 30n; ID++) {
    send({ put: { key: value, lease: ID } });
    file.commit();
    const before = state.store.currentRevision;
    send({ leaseRevoke: { ID } }, () => {
      assert.equal(state.lessor.get(ID) === undefined, state.store.currentRevision > before);
    });
  }
  assert.deepEqual([state.lessor.size, state.store.keyCount], [70, 0]);
});

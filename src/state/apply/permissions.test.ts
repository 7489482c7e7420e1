import assert from "node:assert/strict";
import { test } from "node:test";
import { toEnd, withSliceOf } from "../../common/base/testkit.ts";
import { api, encodeMessage, type Init, REQUEST } from "../../wire/proto/index.ts";
import { PermissionCheck } from "./permissions.ts";
import { Bench, ENABLE_AUTH, keys, outcome } from "./testkit.ts";

type Op = Init<api.RequestOp>;
type Txn = Init<api.TxnRequest>;

const { READ, WRITE, READWRITE } = api.PERMISSION_TYPE;
const DENIED = "permissionDenied";
const LEASE = { empty: 1n, writable: 2n, readable: 3n, missing: 9n } as const;

/** ann may read the keys that begin with r, write those with w, and do both with b. */
function fixture(): Bench {
  const bench = new Bench();
  for (const id of [LEASE.empty, LEASE.writable, LEASE.readable]) bench.grant(id);
  for (const key of ["b1", "w1"]) bench.put(key, LEASE.writable);
  for (const key of ["b2", "r2"]) bench.put(key, LEASE.readable);
  const name = "staff";
  bench.setUp(
    ...ENABLE_AUTH,
    { authRoleAdd: { name } },
    { authRoleGrantPermission: { name, perm: { ...keys("r-s"), permType: READ } } },
    { authRoleGrantPermission: { name, perm: { ...keys("w-x"), permType: WRITE } } },
    { authRoleGrantPermission: { name, perm: { ...keys("b-c"), permType: READWRITE } } },
    { authUserAdd: { name: "ann" } },
    { authUserGrantRole: { user: "ann", role: name } },
  );
  return bench;
}

const get = (range: string): Op => ({ requestRange: keys(range) });
const put = (key: string, more: Init<api.PutRequest> = {}): Op => ({
  requestPut: { ...keys(key), ...more },
});
const del = (range: string, more: Init<api.DeleteRangeRequest> = {}): Op => ({
  requestDeleteRange: { ...keys(range), ...more },
});
const compare = (range: string): Op => ({ requestTxn: { compare: [keys("b"), keys(range)] } });

const OPERATIONS: readonly (readonly [what: string, op: Op, expected: string])[] = [
  ["a read of a readable range", get("r-s"), "done"],
  ["a read beyond that range", get("r-t"), DENIED],
  ["a read of a write-only key", get("w"), DENIED],
  ["a compare of a readable range", compare("r-s"), "done"],
  ["a compare beyond that range", compare("r-t"), DENIED],
  ["a compare of a write-only key", compare("w"), DENIED],
  ["a put of a write-only key", put("w"), "done"],
  ["a put at the end of the writable range", put("x"), DENIED],
  ["a put of a read-only key", put("r"), DENIED],
  ["a put that keeps the value of a read-only key", put("r2", { ignoreValue: true }), DENIED],
  ["a put that keeps the value of a missing key", put("r", { ignoreValue: true }), DENIED],
  ["a put that returns a readable pair", put("b", { prevKv: true }), "done"],
  ["a put that returns a write-only pair", put("w", { prevKv: true }), DENIED],
  ["a put that returns a read-only pair", put("r", { prevKv: true }), DENIED],
  ["a put on a lease without keys", put("w", { lease: LEASE.empty }), "done"],
  ["a put on a lease with writable keys", put("w", { lease: LEASE.writable }), "done"],
  ["a put on a lease with a read-only key", put("w", { lease: LEASE.readable }), DENIED],
  ["a delete of a writable range", del("w-x"), "done"],
  ["a delete beyond that range", del("w-y"), DENIED],
  ["a delete of a read-only key", del("r2"), DENIED],
  ["a delete that returns readable pairs", del("b-c", { prevKv: true }), "done"],
  ["a delete that returns write-only pairs", del("w-x", { prevKv: true }), DENIED],
  ["a delete that returns read-only pairs", del("r-s", { prevKv: true }), DENIED],
];

const PLACES: Readonly<Record<string, (op: Op) => Txn>> = {
  "the branch that runs": (op) => ({ success: [put("b9", { lease: LEASE.empty }), op] }),
  "an else branch that does not run": (op) => ({ failure: [op] }),
  "an else branch that runs": (op) => ({ compare: [{ ...keys("b"), version: 7 }], failure: [op] }),
  "a nested txn": (op) => ({ success: [{ requestTxn: { success: [op, get("b")] } }] }),
  "a nested else branch": (op) => ({ failure: [{ requestTxn: { failure: [op] } }] }),
};

for (const [what, op, expected] of OPERATIONS) {
  test(`${what} is ${expected === DENIED ? "denied" : "allowed"}, alone and anywhere in a txn`, () => {
    const bench = fixture();
    const before = bench.state.store.currentRevision;
    const alone = { put: op.requestPut, deleteRange: op.requestDeleteRange, txn: op.requestTxn };
    // A range alone does not go through the log.
    if (op.requestRange === undefined) assert.equal(outcome(bench.send(alone, "ann")), expected);
    for (const [place, txnOf] of Object.entries(PLACES))
      assert.equal(outcome(bench.send({ txn: txnOf(op) }, "ann")), expected, place);
    if (expected === DENIED) assert.equal(bench.state.store.currentRevision, before);
    assert.notEqual(outcome(bench.send({ txn: { success: [op] } }, "root")), DENIED);
  });
}

test("a delete returns its pairs only if the whole range is readable", () => {
  const bench = fixture();
  bench.setUp({
    authRoleGrantPermission: { name: "staff", perm: { ...keys("w"), permType: READ } },
  });
  assert.equal(
    outcome(bench.send({ deleteRange: { ...keys("w-x"), prevKv: true } }, "ann")),
    DENIED,
  );
});

test("a lease is revoked only by a user who may write all its keys", () => {
  const bench = fixture();
  for (const [user, ID, expected] of [
    ["ann", LEASE.empty, "done"],
    ["ann", LEASE.writable, "done"],
    ["ann", LEASE.readable, DENIED],
    ["ann", LEASE.missing, "leaseNotFound"],
    ["root", LEASE.readable, "done"],
  ] as const)
    assert.equal(outcome(bench.send({ leaseRevoke: { ID } }, user)), expected, `${user} ${ID}`);
});

function checkOf(
  { state: { auth, lessor } }: Bench,
  user: string,
  authRevision = auth.revision,
): PermissionCheck {
  return new PermissionCheck(auth.rightsOf({ user, authRevision }), lessor);
}

test("leases are listed only for a user who may read the keys of all", () => {
  const bench = fixture();
  assert.equal(toEnd(checkOf(bench, "ann").listLeases()), DENIED);
  bench.setUp({ leaseRevoke: { ID: LEASE.writable } });
  assert.equal(toEnd(checkOf(bench, "ann").listLeases()), undefined);
});

test("a lease that was denied is denied again, and its keys are checked in slices", () => {
  withSliceOf(1, () => {
    const check = checkOf(fixture(), "ann");
    assert.equal(toEnd(check.useLease(LEASE.readable)), DENIED);
    assert.equal(toEnd(check.useLease(LEASE.readable)), DENIED);
    assert.equal([...check.useLease(LEASE.writable)].length, 2);
  });
});

test("root with an outdated identity may use leases, but no keys", () => {
  const bench = fixture();
  const check = checkOf(bench, "root", 1);
  assert.equal(toEnd(check.useLease(LEASE.readable)), undefined);
  assert.equal(toEnd(check.listLeases()), undefined);
  const txn = encodeMessage(api.TxnRequest, { success: [put("b")] });
  const { error } = bench.applyEncoded(REQUEST.txn, txn, { user: "root", authRevision: 1 });
  assert.equal(error, "authOldRevision");
});

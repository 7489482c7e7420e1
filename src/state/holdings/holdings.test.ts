import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng, textToBytes as bytes } from "../../common/base/index.ts";
import { toEnd } from "../../common/base/testkit.ts";
import { api } from "../../wire/proto/index.ts";
import { hashAll } from "../../storage/mvcc/index.ts";
import { Bench } from "../apply/testkit.ts";
import { encodeLeaseKey } from "../lease/index.ts";
import { LEASE_HOLDERS_BUCKET } from "./lease-holders.ts";

const accountsOf = ({ state }: Bench) =>
  structuredClone([...state.holdings.all()]).sort((a, b) => (a.holder < b.holder ? -1 : 1));

/** A state with authentication, in which the users a and b may write all keys. */
function withUsers(): Bench {
  const bench = new Bench();
  const perm = { permType: api.PERMISSION_TYPE.READWRITE, key: bytes("a"), rangeEnd: bytes("z") };
  for (const name of ["root", "a", "b"]) {
    bench.setUp(
      { authUserAdd: { name, options: { noPassword: true } } },
      { authRoleAdd: { name } },
      { authRoleGrantPermission: { name, perm } },
      { authUserGrantRole: { user: name, role: name } },
    );
  }
  bench.setUp({ authEnable: {} });
  return bench;
}

function grant(bench: Bench, ID: bigint, user: string): void {
  bench.send({ leaseGrant: { ID, TTL: 60 } }, user);
}

function compact(bench: Bench): void {
  const { state } = bench;
  if (bench.send({ compaction: { revision: state.store.currentRevision } }, "root").error) return;
  Array.from(state.store.runCompaction());
  while (state.times.wantsPruning) state.times.beforeCommit();
}

test("a put and a tombstone count for their authors until compaction removes them", () => {
  const bench = Object.assign(new Bench(), { timeMs: 1 });
  bench.send({ put: { key: bytes("key"), value: bytes("value") } }, "a");
  bench.send({ deleteRange: { key: bytes("key") } }, "b");
  bench.put("nobody's");
  assert.deepEqual(accountsOf(bench), [
    { holder: "user a", records: 1, leases: 0, space: 58, memory: 87 },
    { holder: "user b", records: 1, leases: 0, space: 45, memory: 60 },
  ]);
  compact(bench);
  assert.deepEqual(accountsOf(bench), []);
});

test("after any history, the running counts are those that a restart finds", () => {
  for (let seed = 1; seed <= 5; seed++) {
    const [bench, random] = [withUsers(), new Prng(seed)];
    for (let step = 0; step < 2500; step++) {
      // An entry of etcd has no time, and so its author is not stored.
      bench.timeMs = random.below(200);
      const user = ["a", "b", "root"][random.below(3)]!;
      const [key, ID] = [bytes(`k${random.below(200)}`), BigInt(random.below(8))];
      const choice = random.below(500);
      if (choice === 0) compact(bench);
      else if (choice < 30) grant(bench, ID, user);
      else if (choice < 40) bench.send({ leaseRevoke: { ID } }, user);
      else if (choice < 50) bench.send({ deleteRange: { key, rangeEnd: bytes("k3") } }, user);
      else bench.send({ put: { key, value: new Uint8Array(choice), lease: ID } }, user);
    }
    const running = [accountsOf(bench), bench.state.holdings.memoryBytes];
    assert.ok(accountsOf(bench).length >= 3);
    bench.restart();
    assert.deepEqual([accountsOf(bench), bench.state.holdings.memoryBytes], running);
  }
});

test("a file opens with missing, outdated and newer rows, and hashes see none of them", () => {
  const bench = withUsers();
  for (const id of [1n, 2n, 3n, -4n]) grant(bench, id, "a");
  bench.db.bucket("lease").delete(encodeLeaseKey(1n));
  const hash = toEnd(hashAll(bench.db));
  const rows = bench.db.bucket(LEASE_HOLDERS_BUCKET);
  rows.delete(encodeLeaseKey(2n));
  rows.put(encodeLeaseKey(3n), Uint8Array.of(2, 7));
  assert.equal(toEnd(hashAll(bench.db)), hash);
  const { lessor } = bench.restart();
  assert.deepEqual(
    [2n, 3n, -4n].map((id) => lessor.get(id)!.holder),
    ["", "", "user a"],
  );
  assert.equal(rows.get(encodeLeaseKey(1n)), undefined);
});

test("a row and a log entry of 0.9.1 that name a host still open", () => {
  const bench = new Bench();
  // A grant of the lease 7 for 60 s. Its header has the id 1, and "::1" in field 1002.
  const entry = Buffer.from("4204083c1007a206080801d23e033a3a31", "hex");
  assert.equal(bench.applyData(entry).error, undefined);
  const rows = bench.db.bucket(LEASE_HOLDERS_BUCKET);
  rows.put(encodeLeaseKey(7n), bytes("\x01host ::1"));
  assert.equal(bench.restart().holdings.of("host ::1").leases, 1);
  bench.state.holdings.revoked(bench.state.lessor.get(7n)!);
  assert.deepEqual([accountsOf(bench), rows.get(encodeLeaseKey(7n))], [[], undefined]);
});

for (const [hasFairShares, stored] of [
  [false, 100],
  [true, 300],
] as const) {
  test(`${stored} of 300 leases take space for their holders (shares: ${hasFairShares})`, () => {
    const bench = withUsers();
    const { appliedIndex } = bench.state;
    bench.restart({ hasFairShares }).appliedIndex = appliedIndex;
    const counts = (): number[] => accountsOf(bench).map(({ leases }) => leases);
    for (let id = 1n; id <= 300n; id++) grant(bench, id, id % 2n === 0n ? "a" : "b");
    assert.deepEqual(counts(), [150, 150]);
    bench.restart();
    assert.deepEqual(counts(), [stored / 2, stored / 2]);
  });
}

test("a snapshot replaces the count of records, also of those without a holder", () => {
  const [behind, ahead] = [new Bench(), new Bench()];
  behind.put("key");
  for (let i = 0; i < 10; i++) ahead.put("key");
  const { memoryBytes } = ahead.state.holdings;
  behind.state.holdings.replaceWith(ahead.state.holdings);
  assert.equal(behind.state.holdings.memoryBytes, memoryBytes);
});

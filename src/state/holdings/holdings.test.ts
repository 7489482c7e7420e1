import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng, textToBytes as bytes } from "../../common/base/index.ts";
import { toEnd } from "../../common/base/testkit.ts";
import { api, encodeMessage, REQUEST } from "../../wire/proto/index.ts";
import { hashAll } from "../../storage/mvcc/index.ts";
import { Bench } from "../apply/testkit.ts";
import { encodeLeaseKey } from "../lease/index.ts";
import { LEASE_HOLDERS_BUCKET } from "./lease-holders.ts";

const accountsOf = ({ state }: Bench) =>
  structuredClone([...state.holdings.all()]).sort((a, b) => (a.holder < b.holder ? -1 : 1));

function grant(bench: Bench, ID: bigint, host: string): void {
  const request = encodeMessage(api.LeaseGrantRequest, { ID, TTL: 60 });
  bench.applyEncoded(REQUEST.leaseGrant, request, { user: "", authRevision: 0, host });
}

function compact(bench: Bench): void {
  const { state } = bench;
  if (bench.compact(state.store.currentRevision) !== "done") return;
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
    const [bench, random] = [new Bench(), new Prng(seed)];
    for (let step = 0; step < 2500; step++) {
      // An entry of etcd has no time, and so its author is not stored.
      bench.timeMs = random.below(200);
      const user = ["a", "b", undefined][random.below(3)];
      const [key, ID] = [bytes(`k${random.below(200)}`), BigInt(random.below(8))];
      const choice = random.below(500);
      if (choice === 0) compact(bench);
      else if (choice < 30) grant(bench, ID, `10.0.0.${choice % 2}`);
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
  const bench = new Bench();
  for (const id of [1n, 2n, 3n, -4n]) grant(bench, id, "::1");
  bench.db.bucket("lease").delete(encodeLeaseKey(1n));
  const hash = toEnd(hashAll(bench.db));
  const rows = bench.db.bucket(LEASE_HOLDERS_BUCKET);
  rows.delete(encodeLeaseKey(2n));
  rows.put(encodeLeaseKey(3n), Uint8Array.of(2, 7));
  assert.equal(toEnd(hashAll(bench.db)), hash);
  const { lessor } = bench.restart();
  assert.deepEqual(
    [2n, 3n, -4n].map((id) => lessor.get(id)!.holder),
    ["", "", "host ::1"],
  );
  assert.equal(rows.get(encodeLeaseKey(1n)), undefined);
});

test("the leases of a sole holder take hardly more of the file than in etcd", () => {
  const bench = new Bench();
  for (let id = 1n; id <= 300n; id++) grant(bench, id, "::1");
  assert.equal(bench.state.holdings.of("host ::1").leases, 300);
  grant(bench, 301n, "::2");
  grant(bench, 302n, "::1");
  assert.equal(bench.restart().holdings.of("host ::1").leases, 101);
});

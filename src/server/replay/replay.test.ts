import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { Prng, textToBytes } from "../../common/base/index.ts";
import { api, ENTRY_TYPE, REQUEST } from "../../wire/proto/index.ts";
import { Db } from "../../storage/bolt/index.ts";
import { differences, Replay } from "./index.ts";
import { Original, SETTINGS } from "./testkit.ts";

/** An original, and a replay of its first snapshot. */
async function begin(t: TestContext, { isTemporary = true } = {}) {
  const dir = mkdtempSync(join(tmpdir(), "replay-"));
  const original = await Original.open(join(dir, "original"));
  const path = join(dir, "replay");
  const replay = await Replay.open(await original.snapshot(), {
    path,
    isTemporary,
    settings: SETTINGS,
  });
  original.takeLog();
  t.after(async () => {
    await Promise.all([original.close(), replay.close()]);
    rmSync(dir, { recursive: true });
  });
  return { dir, path, original, replay };
}

function anyRequest(original: Original, random: Prng): string | undefined {
  const pick = (count: number) => random.below(count);
  const [key, ID, name] = [textToBytes(`k${pick(20)}`), BigInt(1 + pick(4)), `u${pick(4)}`];
  const past = Math.max(1, original.revision - pick(30));
  const alarm = { memberID: 2n, alarm: api.ALARM_TYPE.NOSPACE, action: pick(4) === 0 ? 1 : 2 };
  // This txn writes only if its read is not compacted.
  const success = [{ requestRange: { key, revision: past } }, { requestPut: { key } }];
  const requests = [
    () => original.put(key, `v${pick(1000)}`),
    () => original.put(key, "leased", ID),
    () => original.request(REQUEST.txn, api.TxnRequest, { success }),
    () => original.request(REQUEST.deleteRange, api.DeleteRangeRequest, { key }),
    () => original.request(REQUEST.leaseGrant, api.LeaseGrantRequest, { ID, TTL: 1 }),
    () => original.request(REQUEST.leaseRevoke, api.LeaseRevokeRequest, { ID }),
    () => original.request(REQUEST.compaction, api.CompactionRequest, { revision: past }),
    () => original.request(REQUEST.alarm, api.AlarmRequest, alarm),
    () =>
      original.request(REQUEST.authUserAdd, api.AuthUserAddRequest, {
        name,
        hashedPassword: "aGFzaA==",
      }),
    () => original.request(REQUEST.authUserDelete, api.AuthUserDeleteRequest, { name }),
    () => void original.addMember(ID + 2n, { isLearner: pick(2) === 0 }),
  ];
  return requests[pick(requests.length)]!();
}

test("a replay equals the original, whose compactions, alarms and leases refuse requests", async (t) => {
  const refusals = new Set<string | undefined>();
  for (let seed = 1; seed <= 5; seed++) {
    const { original, replay } = await begin(t);
    const random = new Prng(seed);
    for (let round = 0; round < 4; round++) {
      for (let i = 0; i < 300; i++) refusals.add(anyRequest(original, random));
      await replay.apply(original.takeLog());
      assert.deepEqual(await replay.fingerprint(), original.fingerprint(), `seed ${seed}`);
    }
  }
  for (const name of ["compacted", "noSpace", "leaseNotFound"]) assert.ok(refusals.has(name), name);
});

test("no lease expires, however long ago it was granted (etcd-backup-restore#1045)", async (t) => {
  const { original, replay } = await begin(t);
  original.request(REQUEST.leaseGrant, api.LeaseGrantRequest, { ID: 7n, TTL: 2 });
  original.nowMs += 3_600_000;
  original.put("late", "v", 7n);
  await replay.apply(original.takeLog());
  assert.deepEqual(replay.counts, { keys: 1, leases: 1, users: 0 });
});

test("a replay stops right after the entry that makes the revision", async (t) => {
  const { original, replay } = await begin(t);
  original.put("a", "1");
  const then = original.fingerprint();
  original.request(REQUEST.leaseGrant, api.LeaseGrantRequest, { ID: 7n, TTL: 9 });
  original.put("a", "2");
  await replay.apply(original.takeLog(), 2);
  const replayed = await replay.fingerprint();
  assert.deepEqual(replayed, then);
  const parts = differences({ replayed, stored: original.fingerprint() });
  assert.deepEqual(
    parts.map((part) => part.split(":")[0]),
    ["revision", "HashKV", "leases"],
  );
});

test("compactions keep the file small, and the end clears the alarms", async (t) => {
  const { original, replay, path } = await begin(t, { isTemporary: false });
  for (let i = 0; i < 400; i++) {
    original.put("a", new Uint8Array(100_000));
    original.request(REQUEST.compaction, api.CompactionRequest, { revision: original.revision });
  }
  const alarm = { memberID: 2n, alarm: api.ALARM_TYPE.NOSPACE };
  original.request(REQUEST.alarm, api.AlarmRequest, { ...alarm, action: 1 });
  await replay.apply(original.takeLog());
  assert.deepEqual(await replay.finish(), [alarm]);
  assert.match((await replay.fingerprint())["alarms"]!, /^0 /);
  assert.ok(statSync(path).size < 30_000_000);
});

test("a skipped entry, a malformed one and a changed snapshot are refused", async (t) => {
  const { original, replay, dir } = await begin(t);
  const entry = { type: ENTRY_TYPE.normal, term: 1, index: 3, data: Uint8Array.of(0x22, 9) };
  await assert.rejects(replay.apply([{ ...entry, index: 4 }]), /entry 4 does not follow entry 2/);
  await assert.rejects(replay.apply([entry]), /entry 3 cannot be applied/);
  async function* changed() {
    for await (const piece of await original.snapshot()) yield piece.with(0, piece[0]! ^ 1);
  }
  const options = { path: join(dir, "other"), isTemporary: true };
  await assert.rejects(Replay.open(changed(), options), /does not match the SHA-256/);
  assert.deepEqual(readdirSync(dir), ["original"], "temporary files have no name");
});

test("a compaction of large values keeps the bound on what waits in memory", async (t) => {
  const { original, replay } = await begin(t);
  const MIB = 1024 * 1024;
  for (let puts = 0; puts < 32; puts++) original.put("k", Buffer.alloc(MIB));
  original.request(REQUEST.compaction, api.CompactionRequest, { revision: original.revision });
  const { commit } = Db.prototype;
  let most = 0;
  t.mock.method(Db.prototype, "commit", function (this: Db) {
    most = Math.max(most, this.pendingBytes);
    return commit.call(this);
  });
  await replay.apply(original.takeLog());
  assert.ok(most > 0 && most < 16 * MIB, `${most} bytes`);
});

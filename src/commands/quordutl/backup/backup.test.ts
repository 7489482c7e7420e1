import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { readKeyFile } from "../../../wire/key-files/index.ts";
import { api, REQUEST } from "../../../wire/proto/index.ts";
import type { Piece } from "../../../storage/archive/index.ts";
import { START_MS } from "../../../server/replay/testkit.ts";
import { runUtl } from "../testkit.ts";
import { Recorder, type RecorderOptions } from "./testkit.ts";

const at = (seconds: number) => new Date(START_MS + 1000 * seconds).toISOString();

/** Revision 1 + n is from second n. Snapshots are at revisions 1 and 7; a segment has three puts. */
async function record(t: TestContext, dir: string, options: RecorderOptions = {}) {
  const recorder = await Recorder.open(dir, options);
  const { original } = recorder;
  t.after(() => original.close());
  const pieces: Piece[] = [await recorder.snapshot()];
  const hashes = ["", original.fingerprint()["HashKV"]!];
  for (let n = 1; n <= 12; n++) {
    original.nowMs = START_MS + 1000 * n;
    original.put(`shop/k${n % 4}`, `v${n}`);
    hashes.push(original.fingerprint()["HashKV"]!);
    if (n % 3 === 0 && options.hasLog !== false) pieces.push(await recorder.segment());
    if (n === 6) pieces.push(await recorder.snapshot());
  }
  return {
    recorder,
    original,
    hashes,
    paths: pieces.map(({ name }) => join(recorder.folder, name)),
  };
}

async function stage(t: TestContext, options: RecorderOptions = {}) {
  const dir = mkdtempSync(join(tmpdir(), "backup-"));
  t.after(() => rmSync(dir, { recursive: true }));
  const recorded = await record(t, dir, options);
  const target = join(dir, "deep", "new");
  const run = (command: string, ...args: string[]) =>
    runUtl(["backup", command, recorded.recorder.folder, ...args]);
  const restore = (...args: string[]) => run("restore", "--data-dir", target, ...args);
  const restored = async (...args: string[]) => {
    rmSync(target, { recursive: true, force: true });
    const { out, err, status } = await restore("-w", "json", ...args);
    assert.equal(status, 0, err);
    return { ...JSON.parse(out), err };
  };
  const refused = async (reason: RegExp | string, ...args: string[]) => {
    const before = readdirSync(dir);
    const { status, err } = await restore(...args);
    assert.notEqual(status, 0);
    assert.ok(typeof reason === "string" ? err.includes(reason) : reason.test(err), err);
    assert.deepEqual(readdirSync(dir), before, "nothing is left");
  };
  const hashKv = async () => (await runUtl(["hashkv", join(target, "member/snap/db")])).out.trim();
  return { ...recorded, dir, target, run, restore, restored, refused, hashKv };
}

test("a restore has the HashKV of its revision or time, and says which it is", async (t) => {
  const { restore, restored, hashes, hashKv, target } = await stage(t);
  const wishes = { 1: 1, 5: 5, 7: 7, [at(3.5)]: 4, [at(8)]: 9, latest: 13 };
  for (const [wish, revision] of Object.entries(wishes)) {
    const answer = await restored("--at", wish, "--bump-revision=0");
    assert.deepEqual([answer.revision, answer.time, answer.err], [revision, at(revision - 1), ""]);
    assert.equal(await hashKv(), `${hashes[revision]}, ${revision}, -1`);
  }
  rmSync(target, { recursive: true });
  const { out } = await restore("--at", "2026-03-01 11:00:04 Europe/Berlin");
  assert.match(out, /^Restored revision 5, as of 2026-03-01 11:00:04 \+01:00 \(Europe\/Berlin\)/);
  assert.match((await restored("--at", at(60))).err, /the backup knows no change between/);
});

test("no time is guessed for entries without stamps, also if they begin a segment", async (t) => {
  const { restore, restored, refused, original, recorder } = await stage(t);
  original.addMember(3n, { isLearner: true });
  await recorder.segment();
  original.nowMs = 0;
  original.put("a", "1");
  original.nowMs = START_MS + 60_000;
  await recorder.segment();
  await refused(/the time of entry 16 is unknown/, "--at", at(30));
  assert.match((await restore()).out, /^Restored revision 14, from after /);
  assert.equal((await restored("--at=14")).time, undefined);
  assert.equal((await restored("--at=13")).time, at(12));
  for (const nowMs of [START_MS + 70_000, 0, START_MS + 90_000]) {
    original.nowMs = nowMs;
    original.put("a", "2");
  }
  await recorder.segment();
  rmSync((await restored("--at", at(90))).dataDir, { recursive: true });
  await refused(/the time of entry 18 is unknown/, "--at", at(80));
});

test("the revision is above the highest known one, and compacted", async (t) => {
  const { restored, hashKv } = await stage(t);
  assert.equal((await restored("--at=3", "--bump-revision=1")).newRevision, 14);
  assert.equal((await restored("--at=3", "--bump-revision=1000000000")).newRevision, 2_000_000_000);
  assert.match(await hashKv(), /, 2000000000, 2000000000$/);
});

test("members that were restored to different entries get different cluster ids", async (t) => {
  const { restored } = await stage(t);
  const cluster = "--initial-cluster=m1=http://127.0.0.1:1,m2=http://127.0.0.1:2";
  const idOf = async (m: number, wish: string) => {
    const url = `--initial-advertise-peer-urls=http://127.0.0.1:${m}`;
    return (await restored(cluster, `--name=m${m}`, url, `--at=${wish}`)).clusterId;
  };
  assert.equal(await idOf(1, "13"), await idOf(2, "latest"));
  assert.notEqual(await idOf(1, "13"), await idOf(2, "12"));
});

test("an empty directory is filled, what a killed restore left is removed, data are kept", async (t) => {
  const { restore, refused, target, dir } = await stage(t);
  mkdirSync(join(target, ".restoring/member/snap/db"), { recursive: true });
  assert.equal((await restore("--wal-dir", join(dir, "log"))).status, 0);
  assert.deepEqual(readdirSync(target), ["member"]);
  assert.ok(readdirSync(join(dir, "log")).some((name) => name.endsWith(".wal")));
  assert.ok(!readdirSync(dir).some((name) => name.startsWith(".")));
  await refused(/not empty/);
});

test("a flipped bit or a missing object is named, and leaves no directory", async (t) => {
  const { refused, run, paths } = await stage(t);
  for (const path of paths.slice(4)) {
    const bytes = readFileSync(path);
    const middle = bytes.length >> 1;
    writeFileSync(path, bytes.with(middle, bytes[middle]! ^ 4));
    await refused(path);
    const { status, err } = await run("verify");
    assert.deepEqual([status, err.includes(path)], [1, true], err);
    writeFileSync(path, bytes);
  }
  rmSync(paths[4]!);
  await refused(/the object with the entries 9 to 11 is missing/);
  assert.match((await run("verify")).err, /entries 9 to 11 is missing/);
  assert.match((await run("list")).out, /GAP from revision 7 to 13/);
});

test("a wrong key, or none, is named, and leaves no directory", async (t) => {
  const keys = mkdtempSync(join(tmpdir(), "keys-"));
  t.after(() => rmSync(keys, { recursive: true }));
  for (const digit of "ab") writeFileSync(join(keys, digit), digit.repeat(64));
  const { refused, restored } = await stage(t, { keyFile: join(keys, "a") });
  await refused(/encrypted/);
  await refused(/key/, "--encryption-key-file", join(keys, "b"));
  assert.equal((await restored("--encryption-key-file", join(keys, "a"))).revision, 13);
});

test("of two clusters, or two timelines for one time, the user must choose", async (t) => {
  const { refused, restored, dir } = await stage(t);
  const { timeline } = (await record(t, dir)).recorder.writer.run;
  await refused(new RegExp(`2 timelines have .*${timeline}`, "s"), "--at", at(4));
  await record(t, dir, { clusterId: 0xc2n });
  await refused(/2 clusters \(c1, c2\).*--cluster-id/);
  const answer = await restored("--at", at(4), "--timeline", timeline, "--cluster-id=c1");
  assert.deepEqual([answer.timeline, answer.revision], [timeline, 5]);
});

test("verify compares each replay with the next snapshot, and names what differs", async (t) => {
  const { run, original, recorder } = await stage(t);
  const whole = await run("verify");
  assert.equal(whole.status, 0, whole.err);
  assert.match(whole.out, /revision 7 equals the replay.*entries 9 to 14 replay to revision 13/s);
  // A snapshot may lie within a segment.
  original.put("a", "1");
  await recorder.snapshot();
  original.put("a", "2");
  await recorder.segment();
  assert.match((await run("verify")).out, /revision 14 equals the replay/);
  original.state.lessor.grant(9n, 60, 0);
  await recorder.snapshot();
  const { status, err } = await run("verify");
  assert.equal(status, 1);
  assert.match(err, /differs from the replay in leases: 0 .* by replay, 1 .* in the snapshot/);
});

test("entries that were never shipped are a gap, which is no damage", async (t) => {
  const { run, refused, original, recorder } = await stage(t);
  for (const value of "12") original.put("a", value);
  original.takeLog();
  original.nowMs += 60_000;
  await recorder.snapshot();
  original.put("a", "3");
  await recorder.segment();
  const [{ restorable, gaps }] = JSON.parse((await run("list", "-w=json")).out).timelines;
  assert.deepEqual(restorable[0].to, { revision: 13, time: at(12) });
  assert.deepEqual([gaps.length, gaps[0].to], [1, { revision: 15, time: at(72) }]);
  assert.equal((await run("verify")).status, 0);
  await refused(/never shipped/, "--at=14");
});

test("a backup of etcd is restored to the last snapshot before the time", async (t) => {
  const { restored, refused, run } = await stage(t, { hasLog: false });
  assert.equal((await restored("--at", at(5))).revision, 1);
  assert.equal((await restored()).revision, 7);
  assert.equal((await run("verify")).status, 0);
  rmSync((await restored()).dataDir, { recursive: true });
  await refused(/cannot restore revision 5/, "--at=5");
});

test("get prints keys below the last slash, in a file that holds any bytes", async (t) => {
  const { run, original, recorder } = await stage(t);
  assert.equal((await run("get", "shop/k1", "--at=5")).out, "k1: v1\n");
  assert.equal((await run("get", "shop/", "--prefix", "--at", at(2))).out, "k1: v1\nk2: v2\n");
  assert.match(
    (await run("get", "shop/k3", "--at=2")).err,
    /there is no key "shop\/k3" at revision 2/,
  );
  const value = Uint8Array.from({ length: 256 }, (_, byte) => byte);
  original.put("bin/x", value);
  original.request(REQUEST.compaction, api.CompactionRequest, { revision: original.revision });
  await recorder.segment();
  const [entry] = readKeyFile(Buffer.from((await run("get", "bin/x")).out));
  assert.deepEqual([...entry!.value], [...value]);
  assert.match((await run("get", "bin/x", "--format=json")).err, /only YAML holds/);
  original.put("a\nb/x", "1");
  await recorder.segment();
  assert.match((await run("get", "a\nb/x")).err, / --prefix \$'a\\012b\/'\n/);
});

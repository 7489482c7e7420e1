import assert from "node:assert/strict";
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { readKeyFile } from "../../../wire/key-files/testkit.ts";
import { api, REQUEST } from "../../../wire/proto/index.ts";
import { type DataObject, StoreError } from "../../../storage/archive/index.ts";
import { START_MS } from "../../../server/replay/testkit.ts";
import { runUtl } from "../testkit.ts";
import { Recorder, type RecorderOptions } from "./testkit.ts";

const at = (seconds: number) => new Date(START_MS + 1000 * seconds).toISOString();

/** For the first or the second member of a cluster of two. */
const memberFlags = (m: number) => [
  "--initial-cluster=m1=http://127.0.0.1:2381,m2=http://127.0.0.1:2382",
  `--name=m${m}`,
  `--initial-advertise-peer-urls=http://127.0.0.1:238${m}`,
];

/**
 * Revision 1 + n is written at second n. Snapshots are at revisions 1 and 7; a segment has three
 * puts.
 */
async function record(t: TestContext, dir: string, options: RecorderOptions = {}) {
  const recorder = await Recorder.open(dir, options);
  const { original } = recorder;
  t.after(() => original.close());
  const objects: DataObject[] = [await recorder.snapshot()];
  const hashes = ["", original.fingerprint()["HashKV"]!];
  for (let n = 1; n <= 12; n++) {
    original.nowMs = START_MS + 1000 * n;
    original.put(`shop/k${n % 4}`, `v${n}`);
    hashes.push(original.fingerprint()["HashKV"]!);
    if (n % 3 === 0 && options.hasLog !== false) objects.push(await recorder.segment());
    if (n === 6) objects.push(await recorder.snapshot());
  }
  return {
    recorder,
    original,
    hashes,
    paths: objects.map(({ name }) => join(recorder.folder, name)),
  };
}

async function setUp(t: TestContext, options: RecorderOptions = {}) {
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
  const ends = async (reason: RegExp | string, args: readonly string[]) => {
    const { status, err } = await restore(...args);
    assert.notEqual(status, 0);
    assert.ok(typeof reason === "string" ? err.includes(reason) : reason.test(err), err);
  };
  const refused = async (reason: RegExp | string, ...args: string[]) => {
    const before = readdirSync(dir, { recursive: true });
    await ends(reason, args);
    assert.deepEqual(readdirSync(dir, { recursive: true }), before, "nothing is left");
  };
  const failed = async (reason: RegExp | string, ...args: string[]) => {
    rmSync(target, { recursive: true, force: true });
    await ends(reason, args);
    assert.deepEqual(readdirSync(target, { recursive: true }), [
      ".restoring",
      ".restoring/.unfinished",
    ]);
  };
  const hashKv = async () => (await runUtl(["hashkv", join(target, "member/snap/db")])).out.trim();
  return { ...recorded, dir, target, run, restore, restored, refused, failed, hashKv };
}

test("a restore has the HashKV of its revision or time, and says which it is", async (t) => {
  const { restore, restored, hashes, hashKv, target } = await setUp(t);
  const wishes = { 1: 1, 5: 5, 7: 7, [at(3.5)]: 4, [at(8)]: 9, latest: 13 };
  for (const [query, revision] of Object.entries(wishes)) {
    const answer = await restored("--at", query, "--bump-revision=0");
    assert.deepEqual([answer.revision, answer.time, answer.err], [revision, at(revision - 1), ""]);
    assert.equal(await hashKv(), `${hashes[revision]}, ${revision}, -1`);
  }
  rmSync(target, { recursive: true });
  const { out } = await restore("--at", "2026-03-01 11:00:04 Europe/Berlin");
  assert.match(out, /^Restored revision 5, as of 2026-03-01 11:00:04 \+01:00 \(Europe\/Berlin\)/);
});

test("a time after the end of the backup is refused, with the way to the last state", async (t) => {
  const { restored, refused, run } = await setUp(t);
  const reason = /does not know what has changed after 2026-03-01 .* give latest instead of a time/;
  await refused(reason, "--at", at(60));
  assert.match((await run("get", "shop/k1", "--at", at(60))).err, reason);
  assert.equal((await restored("--at", at(12))).revision, 13);
});

test("no time is guessed for entries without stamps, also if they begin a segment", async (t) => {
  const { restore, restored, failed, original, recorder } = await setUp(t);
  original.addMember(3n, { isLearner: true });
  await recorder.segment();
  original.nowMs = 0;
  original.put("a", "1");
  original.nowMs = START_MS + 60_000;
  await recorder.segment();
  await failed(/the time of entry 16 is unknown/, "--at", at(30));
  assert.match((await restore()).out, /^Restored revision 14, from after /);
  assert.equal((await restored("--at=14")).time, undefined);
  assert.equal((await restored("--at=13")).time, at(12));
  for (const nowMs of [START_MS + 70_000, 0, START_MS + 90_000]) {
    original.nowMs = nowMs;
    original.put("a", "2");
  }
  await recorder.segment();
  rmSync((await restored("--at", at(90))).dataDir, { recursive: true });
  await failed(/the time of entry 18 is unknown/, "--at", at(80));
});

test("the revision is above the highest known one, and compacted", async (t) => {
  const { restored, hashKv } = await setUp(t);
  assert.equal((await restored("--at=3", "--bump-revision=1")).newRevision, 14);
  assert.equal((await restored("--at=3", "--bump-revision=1000000000")).newRevision, 2_000_000_000);
  assert.match(await hashKv(), /, 2000000000, 2000000000$/);
});

test("members that were restored to different entries get different cluster ids", async (t) => {
  const { restored } = await setUp(t);
  const idOf = async (m: number, query: string) =>
    (await restored(...memberFlags(m), `--at=${query}`)).clusterId;
  assert.equal(await idOf(1, "13"), await idOf(2, "latest"));
  assert.notEqual(await idOf(1, "13"), await idOf(2, "12"));
});

test("an empty directory is filled, what a killed restore left is removed, data are kept", async (t) => {
  const { restore, refused, target, dir } = await setUp(t);
  mkdirSync(join(target, ".restoring/member/snap/db"), { recursive: true });
  assert.equal((await restore("--wal-dir", join(dir, "log"))).status, 0);
  assert.deepEqual(readdirSync(target), ["member"]);
  assert.ok(readdirSync(join(dir, "log")).some((name) => name.endsWith(".wal")));
  assert.ok(!readdirSync(dir).some((name) => name.startsWith(".")));
  await refused(/not empty/);
});

test("a flipped bit or a missing object is named, and no member starts", async (t) => {
  const { failed, run, paths } = await setUp(t);
  for (const path of paths.slice(4)) {
    const bytes = readFileSync(path);
    const middle = bytes.length >> 1;
    writeFileSync(path, bytes.with(middle, bytes[middle]! ^ 4));
    await failed(path);
    const { status, err } = await run("verify");
    assert.deepEqual([status, err.includes(path)], [1, true], err);
    writeFileSync(path, bytes);
  }
  rmSync(paths[4]!);
  await failed(/the object with the entries 9 to 11 is missing/);
  assert.match((await run("verify")).err, /entries 9 to 11 is missing/);
  assert.match((await run("list")).out, /GAP from revision 7 to 13/);
});

test("a wrong key, or none, is named, and no member starts", async (t) => {
  const keys = mkdtempSync(join(tmpdir(), "keys-"));
  t.after(() => rmSync(keys, { recursive: true }));
  for (const digit of "ab") writeFileSync(join(keys, digit), digit.repeat(64));
  const { refused, failed, restored } = await setUp(t, { keyFile: join(keys, "a") });
  await refused(/cannot use the key file/, "--encryption-key-file", join(keys, "c"));
  await failed(/encrypted/);
  await failed(/key/, "--encryption-key-file", join(keys, "b"));
  assert.equal((await restored("--encryption-key-file", join(keys, "a"))).revision, 13);
});

test("of two clusters, or two timelines for one time, the user must choose", async (t) => {
  const { refused, restored, dir } = await setUp(t);
  const { timeline } = (await record(t, dir)).recorder.writer.run;
  await refused(new RegExp(`2 timelines have .*${timeline}`, "s"), "--at", at(4));
  await record(t, dir, { clusterId: 0xc2n });
  await refused(/2 clusters \(c1, c2\).*--cluster-id/);
  const answer = await restored("--at", at(4), "--timeline", timeline, "--cluster-id=c1");
  assert.deepEqual([answer.timeline, answer.revision], [timeline, 5]);
});

test("verify compares each replay with the next snapshot, and names what differs", async (t) => {
  const { run, original, recorder } = await setUp(t);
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
  const { run, refused, original, recorder } = await setUp(t);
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

test("a backup of etcd is restored only to one of its snapshots", async (t) => {
  const { restored, refused, run } = await setUp(t, { hasLog: false });
  await refused(/give 1 instead of a time/, "--at", at(5));
  assert.equal((await restored("--at=1")).revision, 1);
  assert.equal((await restored()).revision, 7);
  assert.equal((await run("verify")).status, 0);
  rmSync((await restored()).dataDir, { recursive: true });
  await refused(/cannot restore revision 5/, "--at=5");
});

test("get prints keys below the last slash, in a file that holds any bytes", async (t) => {
  const { run, original, recorder } = await setUp(t);
  assert.equal((await run("get", "shop/k1", "--at=5")).out, "k1: v1\n");
  assert.equal((await run("get", "shop/", "--prefix", "--at", at(2))).out, "k1: v1\nk2: v2\n");
  assert.match(
    (await run("get", "shop/k3", "--at=2")).err,
    /there is no key "shop\/k3" at revision 2/,
  );
  for (const command of ["get", "history"]) {
    assert.match((await run(command, "shop")).err, /write: shop\/ --prefix/);
  }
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

const flip = (path: string) => writeFileSync(path, readFileSync(path).with(50, 0).with(51, 255));

test("a damaged snapshot is named, and the one before it serves (gardener#778)", async (t) => {
  const { restored, failed, run, paths, hashes, hashKv, target } = await setUp(t);
  flip(paths[3]!);
  const { revision, err } = await restored("--bump-revision=0");
  assert.deepEqual([revision, await hashKv()], [13, `${hashes[13]}, 13, -1`]);
  assert.ok(err.startsWith(`Warning: ${paths[3]} is damaged`), err);
  const verified = await run("verify");
  assert.deepEqual([verified.status, verified.err.includes(paths[3]!)], [1, true]);
  flip(paths[1]!);
  rmSync(join(target, ".."), { recursive: true });
  await failed(/snapshot is damaged.*log is damaged/);
});

test("a time that a clock has shown twice is refused with its revisions", async (t) => {
  const { run, original, recorder } = await setUp(t);
  const put = (...times: number[]) => {
    for (const seconds of times) {
      original.nowMs = START_MS + 1000 * seconds;
      original.put("shop/k1", `at ${seconds}`);
    }
    return recorder.segment();
  };
  const get = async (seconds: number) => {
    const { out, err } = await run("get", "shop/k1", "--at", at(seconds));
    return out || err;
  };
  await put(20, 30, 21, 31);
  assert.match(await get(25), /a clock went back over .*: it may be revision 14 or revision 16,/);
  await put(2, 40);
  await recorder.snapshot();
  assert.match(await get(4), /it may be revision 5 or revision 18, so name a revision/);
  assert.equal(await get(35), "k1: at 2\n");
  // Where nothing was written between the two moments, they have one state.
  for (const seconds of [50, 41, 60]) {
    original.nowMs = START_MS + 1000 * seconds;
    original.request(REQUEST.clusterVersionSet, api.ClusterVersionSetRequest, { ver: "3.7.0" });
    await recorder.segment();
  }
  assert.equal(await get(45), "k1: at 40\n");
});

test("a second restore begins above the first, also from a copy without its record", async (t) => {
  const { restored, recorder, dir, target } = await setUp(t);
  const copy = join(dir, "copy");
  cpSync(recorder.folder, copy, { recursive: true });
  t.mock.timers.enable({ apis: ["Date"], now: START_MS + 60_000 });
  const first = (await restored()).newRevision;
  t.mock.timers.tick(5000);
  assert.equal((await restored()).newRevision, first + 1_000_000);
  t.mock.timers.tick(5000);
  rmSync(target, { recursive: true });
  const { out } = await runUtl(["backup", "restore", copy, "--data-dir", target, "-w=json"]);
  assert.equal(JSON.parse(out).newRevision, first + 2_000_000, "200,000 writes a second");
});

test("members share a revision, and a higher one when they are restored again", async (t) => {
  const { restored } = await setUp(t);
  const member = (m: number, ...args: string[]) => restored(...memberFlags(m), ...args);
  const all = [await member(1), await member(2), await member(2), await member(1)];
  const [first, , second] = all.map(({ newRevision }) => newRevision);
  assert.ok(second > first);
  assert.deepEqual(
    all.map(({ newRevision, err }) => [newRevision, /restored before/.test(err)]),
    [first, first, second, second].map((revision, i) => [revision, i === 2]),
  );
  assert.equal(all[2].clusterId, all[3].clusterId);
  assert.equal((await member(1, `--new-revision=${first}`)).clusterId, all[0].clusterId);
});

test("members begin above a restore that the destination has no record of", async (t) => {
  const { restored, recorder, dir } = await setUp(t);
  const copy = join(dir, "copy");
  cpSync(recorder.folder, copy, { recursive: true });
  const argv = ["backup", "restore", copy, "--data-dir", join(dir, "unrecorded"), "-w=json"];
  const unrecorded = JSON.parse((await runUtl(argv)).out).newRevision;
  assert.ok((await restored(...memberFlags(1))).newRevision > unrecorded);
});

test("members that each find no record, and read other times, share a revision", async (t) => {
  const { recorder, dir } = await setUp(t);
  const store = Object.getPrototypeOf(recorder.archive.store);
  const { put } = store;
  const bothHaveChosen = Promise.withResolvers<void>();
  const names = new Set<string>();
  let nowMs = Date.now();
  t.mock.method(Date, "now", () => nowMs++);
  t.mock.method(store, "put", async function (this: unknown, name: string, ...rest: unknown[]) {
    if (names.add(name).size === 2) bothHaveChosen.resolve();
    await bothHaveChosen.promise;
    return put.call(this, name, ...rest);
  });
  const [one, two] = await Promise.all(
    [1, 2].map(async (m) => {
      const flags = [`--data-dir=${join(dir, `m${m}`)}`, "-w=json", ...memberFlags(m)];
      return JSON.parse((await runUtl(["backup", "restore", recorder.folder, ...flags])).out);
    }),
  );
  assert.deepEqual([one.newRevision, one.clusterId], [two.newRevision, two.clusterId]);
  assert.equal(names.size, 3, "the member with the lower revision has recorded both");
});

test("members whose backup is read-only are told a revision, and a higher one the next time", async (t) => {
  const { restored, restore, recorder, target } = await setUp(t);
  t.mock.timers.enable({ apis: ["Date"], now: START_MS + 60_000 });
  t.mock.method(Object.getPrototypeOf(recorder.archive.store), "put", () =>
    Promise.reject(new StoreError("refused", "read only")),
  );
  const offer = async (): Promise<number> => {
    rmSync(target, { recursive: true, force: true });
    const { status, err } = await restore(...memberFlags(1));
    assert.deepEqual([status, readdirSync(target)], [1, [".restoring"]]);
    return Number(/takes no record .*read only.* --new-revision=(\d+)\n$/.exec(err)![1]);
  };
  const first = await offer();
  const member = (m: number) => restored(...memberFlags(m), `--new-revision=${first}`);
  const [one, two] = [await member(1), await member(2)];
  assert.deepEqual([one.newRevision, one.clusterId], [first, two.clusterId]);
  assert.match(one.err, /no record of this restore \(read only\).*--new-revision/);
  t.mock.timers.tick(10_000);
  assert.equal(await offer(), first + 2_000_000);
});

test("members share a revision although another restore came between them", async (t) => {
  const { restored } = await setUp(t);
  const first = await restored(...memberFlags(1));
  const slip = await restored(...memberFlags(2), "--at=12");
  const second = await restored(...memberFlags(2));
  assert.deepEqual([second.newRevision, second.clusterId], [first.newRevision, first.clusterId]);
  assert.match(second.err, new RegExp(`another restore began at revision ${slip.newRevision};`));
  const again = await restored(...memberFlags(1));
  assert.ok(again.newRevision > slip.newRevision);
  assert.match(again.err, /restored before/);
});

test("lost+found is no content, neither of the data directory nor of that of the log", async (t) => {
  const { restore, target, dir } = await setUp(t);
  const log = join(dir, "log");
  for (const path of [target, log]) mkdirSync(join(path, "lost+found"), { recursive: true });
  assert.equal((await restore("--wal-dir", log)).status, 0);
  assert.deepEqual(readdirSync(target), ["lost+found", "member"]);
  assert.deepEqual(readdirSync(log), ["0000000000000000-0000000000000000.wal", "lost+found"]);
  rmSync(join(target, "member"), { recursive: true });
  assert.match((await restore("--wal-dir", log)).err, /wal-dir .* exists/);
});

test("verify fails without the log, the oldest snapshot, or anything at all", async (t) => {
  const { run, failed, paths, recorder } = await setUp(t);
  const oldest = readFileSync(paths[0]!);
  rmSync(paths[0]!);
  assert.match((await run("verify")).err, /the snapshot before .*start.log is missing/);
  writeFileSync(paths[0]!, oldest);
  for (const path of paths.filter((one) => one.endsWith(".log"))) rmSync(path);
  assert.match((await run("verify")).err, /the objects with the entries 3 to 8 are missing/);
  await failed(/the entries 3 to 8/, "--at", at(3));
  for (const path of paths) rmSync(path, { force: true });
  await recorder.retain(Infinity);
  assert.match((await run("verify")).err, /has no backups/);
});

test("verify and get go on when retention deletes what they are about to read", async (t) => {
  for (const [command, ...args] of [["verify"], ["get", "shop/k1"]] as const) {
    const { run, recorder, original, paths } = await setUp(t);
    const stores = Object.getPrototypeOf(recorder.archive.store);
    const get = t.mock.method(stores, "get", async function* (this: unknown, ...call: unknown[]) {
      get.mock.restore();
      for (const seconds of [20, 30]) {
        original.nowMs = START_MS + 1000 * seconds;
        original.put("shop/k1", "new");
        await recorder.segment();
        await recorder.snapshot();
      }
      await recorder.retain(5000);
      yield* stores.get.apply(this, call);
    });
    const { status, out, err } = await run(command, ...args);
    assert.deepEqual([status, existsSync(paths[3]!)], [0, false], err);
    assert.match(out, /revision 15 equals the replay|^k1: new/);
  }
});

test("list tells without any key which moments need which one, and the retention", async (t) => {
  const dir = mkdtempSync(join(tmpdir(), "keys-"));
  t.after(() => rmSync(dir, { recursive: true }));
  for (const digit of "ab") writeFileSync(join(dir, digit), digit.repeat(64));
  const { run, original, recorder } = await setUp(t, { keyFile: join(dir, "a") });
  const a = recorder.writer.run.keyId;
  recorder.changeKey(join(dir, "b"));
  const b = recorder.writer.run.keyId;
  for (const seconds of [13, 14]) {
    original.nowMs = START_MS + 1000 * seconds;
    original.put("shop/k1", "new");
    await recorder.segment();
    if (seconds === 13) await recorder.snapshot();
  }
  await recorder.retain(3_600_000);
  const { retentionSeconds, timelines } = JSON.parse((await run("list", "-w=json")).out);
  const edge = (revision: number) => ({ revision, time: at(revision - 1) });
  const need = (keyIds: unknown[], from: number, to: number) => {
    return { keyIds, from: edge(from), to: edge(to) };
  };
  assert.deepEqual(timelines[0].keys, [need([a], 1, 13), need([a, b], 13, 14), need([b], 14, 15)]);
  assert.equal(retentionSeconds, 3600);
  assert.match(
    (await run("list")).out,
    new RegExp(`for 1h0m0s.*key ${b} for revisions 14 to`, "s"),
  );
  const get = (key: string, query: string) =>
    run("get", "shop/k1", "--at", query, "--encryption-key-file", join(dir, key));
  assert.equal((await get("b", "latest")).out, "k1: new\n");
  assert.equal((await get("a", at(12.5))).out, "k1: v9\n");
  assert.match((await get("b", "13")).err, new RegExp(`needs the key with the id ${a}`));
});

test("the frozen archives of version 1 verify and restore", async (t) => {
  const dir = mkdtempSync(join(tmpdir(), "frozen-"));
  t.after(() => rmSync(dir, { recursive: true }));
  cpSync(join(import.meta.dirname, "../../../../test/data/backup-v1"), dir, { recursive: true });
  const keys = { plain: [], encrypted: ["--encryption-key-file", join(dir, "key.txt")] };
  for (const [kind, key] of Object.entries(keys)) {
    const run = (command: string, ...args: string[]) =>
      runUtl(["backup", command, join(dir, kind), ...key, ...args]);
    assert.equal((await run("verify")).status, 0);
    const { out } = await run("restore", "--data-dir", join(dir, `${kind}.etcd`));
    assert.match(out, /^Restored revision 5,.*keys: 1,/s);
  }
});

test("a members file gives the cluster that the --initial flags give", async (t) => {
  const { recorder, restored, refused } = await setUp(t);
  const path = join(recorder.folder, "members");
  const file = `--members-file=${path}`;
  await refused(/members cannot be read: no such file/, file);
  writeFileSync(path, "m1");
  await refused(/is not valid: line 1/, file);
  writeFileSync(path, "# Two.\r\nm2 = http://127.0.0.1:2382\r\nm1=http://127.0.0.1:2381/\r\n");
  await refused(/no member "default"; give --name with one of m1, m2/, file);
  await refused(/either --members-file or --initial-cluster/, file, ...memberFlags(1));
  await refused(/but missing from/, file, "--name=m1", memberFlags(2)[2]!);
  const [first, second] = [await restored(file, "--name=m1"), await restored(...memberFlags(2))];
  assert.equal(first.clusterId, second.clusterId);
});

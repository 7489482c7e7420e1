import assert from "node:assert/strict";
import { cpSync, mkdirSync, symlinkSync } from "node:fs";
import { copyFile, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, beforeEach, test } from "node:test";
import * as fc from "fast-check";
import {
  commitTo,
  nodeFileIo,
  PageFile,
  prepareDataDir,
  readEntries,
  readWal,
  runSlices,
} from "../../storage/disk/index.ts";
import { systemError } from "../../storage/disk/memory-files.ts";
import { memberFromJson } from "../../state/cluster/index.ts";
import { clusterId, memberId } from "../../state/member-ids/index.ts";
import { MARK_MISMATCH } from "./snapshot-revision.ts";
import { runUtl } from "./testkit.ts";

// A snapshot by etcd 3.7.3, and the output of etcd's tools for it.
const FIXTURE = join(import.meta.dirname, "../../../test/data/etcd-3.7.3/snapshot.db");
const STATUS = "5ab62f1, 145, 914, 418 kB, 3.7.0\n";

let directory: string;
let path: string;
before(async () => {
  directory = await mkdtemp(join(tmpdir(), "quordutl-"));
  path = join(directory, "snapshot.db");
});
beforeEach(() => copyFile(FIXTURE, path));
after(() => rm(directory, { recursive: true }));

test("ids are those that etcd derives", () => {
  const id = memberId(["http://127.0.0.1:3380"], "tok2");
  assert.equal(id.toString(16), "55e9377384fe59c9");
  assert.equal(clusterId([id]).toString(16), "b54558d195c73daf");
});

test("the status of a snapshot is equal to etcdutl's, in all formats", async () => {
  const status = (format: string) => runUtl(["snapshot", "status", path, "-w", format]);
  assert.deepEqual(await status("simple"), { status: 0, out: STATUS, err: "" });
  assert.equal(
    (await status("json")).out,
    '{"hash":95118065,"revision":145,"totalKey":914,"totalSize":417792,"version":"3.7.0"}\n',
  );
  assert.equal(
    (await status("fields")).out,
    '"Hash" : 95118065\n"Revision" : 145\n"Keys" : 914\n"Size" : 417792\n"Version" : 3.7.0\n',
  );
  assert.match((await status("table")).out, /│ 5ab62f1 │ {6}145 │/);
  assert.equal((await status("protobuf")).status, 4);
});

test("the hash of a file is equal to that of its member", async () => {
  const whole = await runUtl(["hashkv", path, "-w", "json"]);
  assert.equal(whole.out, '{"hash":3575279117,"hashRevision":145,"compactRevision":20}\n');
  assert.deepEqual(await readFile(path), await readFile(FIXTURE), "the file is not written to");
  const future = await runUtl(["hashkv", path, "--rev", "999"]);
  assert.equal(future.err, "Error: mvcc: required revision is a future revision\n");
  const old = await runUtl(["hashkv", path, "--rev", "5"]);
  assert.equal(old.err, "Error: mvcc: required revision has been compacted\n");
  const negative = await runUtl(["hashkv", path, "--rev=-1"]);
  assert.match(negative.err, /^Error: --rev must not be negative; 0 is the latest\n/);
  assert.deepEqual([negative.status, negative.out], [1, ""]);
});

const CLUSTER = [
  "--name=a",
  "--initial-cluster=a=http://127.0.0.1:1,b=http://127.0.0.1:2",
  "--initial-advertise-peer-urls=http://127.0.0.1:1",
];

async function restoreInto(name: string, ...flags: string[]): Promise<string> {
  const dataDir = join(directory, name);
  await rm(dataDir, { recursive: true, force: true });
  const run = await runUtl(["snapshot", "restore", path, "--data-dir", dataDir, ...flags]);
  assert.equal(run.status, 0, run.err);
  return dataDir;
}

test("a restored log adds the members, and the database has applied these entries", async () => {
  const dataDir = await restoreInto("restored", ...CLUSTER, "--bump-revision=0");
  const wal = join(dataDir, "member/wal");
  const content = await readWal(nodeFileIo, wal);
  assert.equal(content.metadata.clusterId.toString(16), "3d93f952f49292c8");
  assert.equal(content.metadata.nodeId.toString(16), "58a88bf978398f80");
  assert.deepEqual(content.hardState, { term: 1, vote: 0x43ccf13c9d84d8d2n, commit: 2 });
  assert.deepEqual(content.snapshot.confState.voters, [0x43ccf13c9d84d8d2n, 0x58a88bf978398f80n]);
  assert.equal(content.snapshot.index, 2);
  for await (const slice of readEntries(nodeFileIo, wal, content)) assert.equal(slice.length, 0);
  assert.deepEqual(await readdir(join(dataDir, "member/snap")), [
    "0000000000000001-0000000000000002.snap",
    "db",
  ]);

  const db = await openDb(dataDir);
  const stored = db.bucket("members").get(Buffer.from("58a88bf978398f80"))!;
  const member = memberFromJson(Buffer.from(stored).toString());
  assert.deepEqual([member.name, member.peerUrls], ["a", ["http://127.0.0.1:1"]]);
  const position = db.bucket("meta").get(Buffer.from("consistent_index"))!;
  assert.deepEqual([...position], [0, 0, 0, 0, 0, 0, 0, 2]);
});

async function openDb(dataDir: string) {
  return (await PageFile.open(join(dataDir, "member/snap/db"))).openDb();
}

test("--bump-revision raises the revision, and marks all below as compacted", async () => {
  const bumped = ["--bump-revision=1000", "--mark-compacted"];
  const dataDir = await restoreInto("bumped", ...CLUSTER, ...bumped);
  const db = await openDb(dataDir);
  const cursor = db.bucket("key").cursor();
  assert.ok(cursor.last());
  assert.equal(Buffer.from(cursor.key).readBigUInt64BE(0), 1145n);
  assert.equal(cursor.value.length, 0);
  const scheduled = db.bucket("meta").get(Buffer.from("scheduledCompactRev"))!;
  assert.equal(Buffer.from(scheduled).readBigUInt64BE(0), 1145n);
  // The answer of etcd 3.7.3 after a start on this directory.
  const hash = await runUtl(["hashkv", join(dataDir, "member/snap/db")]);
  assert.equal(hash.out, "4117038397, 1145, 1145\n");
});

// The texts are etcdutl's.
test("an impossible restore is refused before a file is written", async () => {
  const refusals: readonly (readonly [argv: string[], status: number, error: string])[] = [
    [[], 128, "snapshot restore requires exactly one argument"],
    [[path, "--mark-compacted=false"], 128, MARK_MISMATCH],
    [[path, "--bump-revision=0", "--mark-compacted"], 128, MARK_MISMATCH],
    [
      [path, "--initial-cluster=foo=http://a:1"],
      1,
      'couldn\'t find local name "default" in the initial cluster configuration',
    ],
    [
      [path, "--initial-cluster=default=http://127.0.0.1:1"],
      1,
      "--initial-cluster has default=http://127.0.0.1:1 but missing from " +
        "--initial-advertise-peer-urls=http://localhost:2380 " +
        '(resolved urls: "http://localhost:2380" != "http://127.0.0.1:1")',
    ],
    [
      [path, "--initial-cluster=default=foo"],
      1,
      "URL scheme must be http, https, unix, or unixs: foo",
    ],
    [
      [path, "--initial-advertise-peer-urls=http://a/x"],
      1,
      'URL address does not have the form "host:port": http://a/x',
    ],
    [
      [path, "--initial-advertise-peer-urls=http://a:1/x"],
      1,
      "URL must not contain a path: http://a:1/x",
    ],
    [
      [path, `--data-dir=${directory}`],
      1,
      `data-dir "${directory}" not empty or could not be read`,
    ],
  ];
  const unused = join(directory, "unused");
  for (const [argv, status, error] of refusals) {
    const run = await runUtl(["snapshot", "restore", `--data-dir=${unused}`, ...argv]);
    const said = run.err.replace(/^.*\tresolved URL Host\t.*\n/, "");
    assert.deepEqual([run.status, said], [status, `Error: ${error}\n`], argv.join(" "));
  }
  assert.equal((await readdir(directory)).includes("unused"), false);
});

test("an interrupted restore lets no member start, until the same command succeeds", async (t) => {
  const left = join(directory, "left");
  const { rename } = nodeFileIo;
  const copyThenRename = (from: string, to: string): Promise<void> => {
    cpSync(join(directory, "interrupted"), left, { recursive: true });
    return rename(from, to);
  };
  // The first rename names the log's segment, when the database is written already.
  t.mock.method(nodeFileIo, "rename", copyThenRename, { times: 1 });
  await restoreInto("interrupted");
  const start = (): Promise<unknown> => prepareDataDir({ dataDir: left, walDir: "", warn() {} });
  await assert.rejects(start(), /restore into .*left is not finished/);
  assert.deepEqual(await readdir(left), [".restoring"]);
  const restore = ["snapshot", "restore", path, "--data-dir", left];
  const full = systemError("ENOSPC", "rename", left);
  t.mock.method(nodeFileIo, "rename", () => Promise.reject(full), { times: 1 });
  assert.match((await runUtl(restore)).err, /no space left/);
  await assert.rejects(start(), /restore into .*left is not finished/);
  const again = await runUtl(restore);
  assert.equal(again.status, 0, again.err);
  assert.deepEqual(await readdir(left), ["member"]);
  // A power cut just after the last rename leaves the empty folder.
  mkdirSync(join(left, ".restoring"));
  await start();
  // That folder must not end a later repair, which puts the data aside.
  await rename(join(left, "member"), join(left, "member.damaged-1"));
  await start();
});

test("a restore does not empty a directory to which its temporary folder links", async () => {
  const [linked, other] = [join(directory, "linked"), join(directory, "unrelated")];
  for (const folder of [linked, other, join(other, "kept")]) mkdirSync(folder);
  symlinkSync(other, join(linked, ".restoring"));
  const { status, err } = await runUtl(["snapshot", "restore", path, "--data-dir", linked]);
  assert.deepEqual(await readdir(other), ["kept"]);
  assert.equal(status, 1);
  assert.match(err, /\.restoring.*symbolic links/);
});

test("the log may be restored beside, within or around the data directory", async () => {
  for (const [at, wal] of ["wal", "data/wal", "data", "."].entries()) {
    const walDir = join(directory, `layout-${at}`, wal);
    const dataDir = await restoreInto(`layout-${at}/data`, "--wal-dir", walDir);
    assert.equal((await readWal(nodeFileIo, walDir)).lastIndex, 1);
    assert.deepEqual(await readdir(join(dataDir, "member")), ["snap"]);
  }
});

const isLinux = process.platform === "linux";

test("a directory that cannot be made ends the restore with a reason", {
  skip: !isLinux,
}, async () => {
  const reasons: readonly (readonly [dataDir: string, reason: string])[] = [
    ["/proc/none/x", "mkdir /proc/none: no such file or directory"],
    [join(path, "x"), `mkdir ${path}: not a directory`],
  ];
  for (const [dataDir, reason] of reasons) {
    const run = await runUtl(["snapshot", "restore", path, "--data-dir", dataDir]);
    assert.deepEqual([run.status, run.err.split("\n").at(-2)], [1, `Error: ${reason}`]);
  }
  const target = ["--data-dir", join(directory, "new"), "--wal-dir", join(path, "wal")];
  const run = await runUtl(["snapshot", "restore", path, ...target]);
  assert.equal(run.err.split("\n").at(-2), `Error: mkdir ${path}: not a directory`);
});

test("a snapshot with a wrong digest is not restored, and its status fails", async () => {
  const bytes = await readFile(path);
  bytes[20_000]! ^= 1;
  await writeFile(path, bytes);
  const target = join(directory, "damaged");
  const run = await runUtl(["snapshot", "restore", path, "--data-dir", target]);
  assert.equal(run.status, 1);
  assert.match(run.err, /\nError: expected sha256 \[188 217 106 /);

  assert.deepEqual(await readdir(target), [".restoring"]);
  const status = await runUtl(["snapshot", "status", path]);
  assert.deepEqual([status.status, status.out], [1, ""]);
  assert.match(status.err, /^Error: expected sha256 \[188 217 106 /);

  await writeFile(path, bytes.subarray(0, 100_000));
  const cut = await runUtl(["snapshot", "restore", path, "--data-dir", target]);
  assert.match(cut.err, /\nError: snapshot missing hash but --skip-hash-check=false\n$/);
});

test("--skip-hash-check passes a wrong digest only under etcd's names, and --accept-damage always", async () => {
  const bytes = await readFile(path);
  await writeFile(path, bytes.with(bytes.length - 1, bytes.at(-1)! ^ 1));
  const restoreAs = (called: string, flag: string) => {
    const target = join(directory, `${called}${flag}`);
    return runUtl(["snapshot", "restore", path, "--data-dir", target, flag], {
      QUORD_CALLED: called,
    });
  };
  for (const called of ["quordutl", "quordctl"]) {
    const { status, err } = await restoreAs(called, "--skip-hash-check");
    assert.equal(status, 1);
    assert.match(err, /Error: expected sha256 .*--accept-damage/);
    assert.equal((await restoreAs(called, "--accept-damage")).status, 0);
  }
  assert.equal((await restoreAs("etcdutl", "--skip-hash-check")).status, 0);
});

test("the status of a snapshot fails if its end is cut off or longer, although its pages are whole", async () => {
  const bytes = await readFile(path);
  for (const changed of [bytes.subarray(0, -1), Buffer.concat([bytes, Buffer.from("\n")])]) {
    await writeFile(path, changed);
    const status = await runUtl(["snapshot", "status", path]);
    assert.deepEqual([status.status, status.out], [1, ""]);
    assert.match(status.err, new RegExp(`^Error: snapshot is not whole: ${changed.length} bytes`));
  }
});

test("defragmenting keeps the contents and removes free pages", async () => {
  const dataDir = await restoreInto("defragmented");
  const db = join(dataDir, "member/snap/db");
  const before = (await runUtl(["hashkv", db])).out;
  const sizeBefore = (await readFile(db)).length;
  const run = await runUtl(["defrag", "--data-dir", dataDir]);
  assert.equal(run.status, 0, run.err);
  assert.equal((await runUtl(["hashkv", db])).out, before);
  assert.ok((await readFile(db)).length < sizeBefore);
  assert.deepEqual((await runUtl(["snapshot", "status", db])).status, 0);
});

test("defragmenting keeps all of a database that takes several commits to copy", async () => {
  const dataDir = await restoreInto("many keys");
  const keys = Array.from({ length: 10_500 }, (_, i) => String(100_000 + i));
  const source = await PageFile.open(join(dataDir, "member/snap/db"));
  const db = await source.openDb();
  await runSlices(source, db.recoverFreePages());
  for (const key of keys) db.bucket("test").put(Buffer.from(key), Buffer.from(key));
  await commitTo(source, db);
  await source.close();
  assert.equal((await runUtl(["defrag", "--data-dir", dataDir])).status, 0);
  const copy = await PageFile.open(source.path);
  const cursor = (await copy.openDb()).bucket("test").cursor();
  const values: string[] = [];
  for (let found = cursor.first(); found; found = cursor.next())
    values.push(Buffer.from(cursor.value).toString());
  await copy.close();
  assert.deepEqual(values, keys);
});

test("a damaged database, and any other file, is refused with a reason", async () => {
  for (const bytes of [Buffer.alloc(0), Buffer.from("junk"), Buffer.alloc(20_000)]) {
    await writeFile(path, bytes);
    const run = await runUtl(["snapshot", "status", path]);
    assert.deepEqual([run.status, run.err], [1, "Error: invalid database\n"]);
  }
  const missing = await runUtl(["snapshot", "status", "/nonexistent"]);
  assert.equal(missing.err, "Error: stat /nonexistent: no such file or directory\n");
});

test("damage anywhere in a snapshot ends in a result or an error, never in a crash", async () => {
  const whole = await readFile(FIXTURE);
  const commands = fc.constantFrom(["snapshot", "status"], ["hashkv"]);
  await fc.assert(
    fc.property(fc.nat(whole.length - 40), fc.nat(255), commands, async (at, byte, words) => {
      const bytes = Buffer.from(whole);
      bytes[at] = byte;
      await writeFile(path, bytes);
      const run = await runUtl([...words, path]);
      assert.ok(run.status === 0 || run.err.startsWith("Error: "), run.err);
    }),
    { numRuns: Number(process.env.QUORD_FUZZ_RUNS ?? 60) },
  );
});

import assert from "node:assert/strict";
import { copyFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { nodeFileIo, readWal } from "../../storage/disk/index.ts";
import { freshDir, startMember } from "../../../test/lib/processes.ts";
import { databasePath } from "./database.ts";
import { runUtl } from "./testkit.ts";

/** A snapshot of etcd, with revision 145. */
const SNAPSHOT = join(import.meta.dirname, "../../../test/data/etcd-3.7.3/snapshot.db");
const ofTwo = (name: "a" | "b") => [
  "--initial-cluster=a=http://127.0.0.1:1,b=http://127.0.0.1:2",
  `--initial-advertise-peer-urls=http://127.0.0.1:${name === "a" ? 1 : 2}`,
  `--name=${name}`,
];

async function restore(file: string, flags: string[] = [], called = "quordutl") {
  const dir = join(freshDir(), "new");
  const argv = ["snapshot", "restore", file, "--skip-hash-check", `--data-dir=${dir}`, ...flags];
  const { status, err } = await runUtl(argv, { QUORD_CALLED: called });
  assert.equal(status, 0, err);
  const { revision } = JSON.parse(
    (await runUtl(["snapshot", "status", databasePath(dir), "-w=json"])).out,
  );
  const { clusterId } = (await readWal(nodeFileIo, join(dir, "member/wal"))).metadata;
  return { dir, revision, clusterId, err };
}

/** The revision that a refused restore of the member `a` offers, and the reason. */
async function refusal(file: string, ...flags: string[]) {
  const dir = join(freshDir(), "new");
  const argv = ["snapshot", "restore", file, "--skip-hash-check", `--data-dir=${dir}`];
  const { status, err } = await runUtl([...argv, ...ofTwo("a"), ...flags]);
  assert.deepEqual([status, readdirSync(dir)], [1, [".restoring"]], "no member starts empty");
  const [, why, flag, revision] = /yet: (.*); .* (--new-revision=(\d+))\n$/.exec(err)!;
  return { why: why!, flag: flag!, revision: Number(revision) };
}

/** The database files of one store, of which the second has a later write. */
async function twoStates(): Promise<string[]> {
  const dir = freshDir();
  const files: string[] = [];
  for (const day of ["monday", "tuesday"]) {
    const member = await startMember("quord", { dir });
    await fetch(`http://${member.endpoint}/v1/keys/day`, { method: "PUT", body: day });
    await member.stop();
    files.push(join(freshDir(), `${day}.db`));
    copyFileSync(databasePath(dir), files.at(-1)!);
  }
  return files;
}

const [MONDAY, TUESDAY] = (await twoStates()) as [string, string];

test("members that take the offered revision at different times get it, and one id", async (t) => {
  t.mock.timers.enable({ apis: ["Date"], now: Date.now() });
  const { flag, revision } = await refusal(SNAPSHOT);
  const a = await restore(SNAPSHOT, [...ofTwo("a"), flag]);
  t.mock.timers.tick(23 * 3_600_000);
  const b = await restore(SNAPSHOT, [...ofTwo("b"), flag], "quordctl");
  assert.deepEqual([a.revision, b.revision, a.clusterId], [revision, revision, b.clusterId]);
  assert.ok((await refusal(databasePath(a.dir))).revision > revision + 23 * 3600 * 150_000);
});

test("a restore begins above all that the one before can have written, from whichever file", async (t) => {
  t.mock.timers.enable({ apis: ["Date"], now: Date.now() });
  let reached = 0;
  for (const file of [MONDAY, TUESDAY, MONDAY, SNAPSHOT, SNAPSHOT, TUESDAY]) {
    for (const begin of [refusal, restore]) {
      const { revision } = await begin(file);
      assert.ok(revision > reached, `${revision} is not above ${reached}`);
      t.mock.timers.tick(1000);
      reached = revision + 150_000;
    }
  }
});

test("a revision that was offered for an earlier restore is refused, with a higher one", async (t) => {
  t.mock.timers.enable({ apis: ["Date"], now: Date.now() });
  const first = await refusal(SNAPSHOT);
  const other = join(import.meta.dirname, "../../../test/data/old-store.db");
  t.mock.timers.tick(60_000);
  const refusals = [
    await refusal(other, first.flag),
    await refusal(SNAPSHOT, first.flag, "--initial-cluster-token=second"),
  ];
  for (const { why } of refusals) assert.match(why, /for another snapshot, token or list/);
  t.mock.timers.tick(24 * 3_600_000);
  const late = await refusal(SNAPSHOT, first.flag);
  assert.match(late.why, /over a day old/);
  for (const { revision } of [...refusals, late]) assert.ok(revision > first.revision + 1e7);
});

test("members with different bumps get different cluster ids, and one without gets etcd's", async () => {
  const offer = await refusal(SNAPSHOT);
  const bumps = [offer.flag, "--bump-revision=0", "--bump-revision=5", "--bump-revision=6"];
  const all = await Promise.all(bumps.map((flag) => restore(SNAPSHOT, [...ofTwo("a"), flag])));
  assert.deepEqual(
    all.map(({ revision }) => revision),
    [offer.revision, 145, 150, 151],
  );
  assert.equal(new Set(all.map(({ clusterId }) => clusterId)).size, bumps.length);
  for (const name of ["etcdutl", "etcdctl"]) {
    const { revision, clusterId } = await restore(SNAPSHOT, ofTwo("b"), name);
    assert.deepEqual([revision, clusterId], [145, all[1]!.clusterId]);
  }
});

test("under etcd's name, a bump needs both flags", async () => {
  for (const flag of ["--bump-revision=5", "--mark-compacted"]) {
    const { err } = await runUtl(["snapshot", "restore", SNAPSHOT, flag], {
      QUORD_CALLED: "etcdutl",
    });
    assert.equal(err, "Error: --mark-compacted required if --revision-bump > 0\n");
  }
});

test("under etcd's name, a bump of several members says that etcd's tool cannot share it", async () => {
  const bump = ["--bump-revision=5", "--mark-compacted"];
  const isNoted = async (flags: string[]) =>
    /every member with this program/.test((await restore(SNAPSHOT, flags, "etcdutl")).err);
  const all = [[...ofTwo("a"), ...bump], ofTwo("a"), bump];
  assert.deepEqual(await Promise.all(all.map(isNoted)), [true, false, false]);
});

test("a second restore of a lone member begins above all that the first can have written", async (t) => {
  let nowMs = Date.now();
  t.mock.method(Date, "now", () => nowMs);
  for (const file of [SNAPSHOT, MONDAY]) {
    const first = await restore(file);
    nowMs += 60_000;
    assert.equal((await restore(file)).revision, first.revision + 60 * 200_000);
    const jump = (await restore(databasePath(first.dir))).revision - first.revision;
    assert.equal(jump, 60 * 200_000, "a store without a write since its restore");
  }
});

test("an older file begins above the restore of a cluster that was just restored", async (t) => {
  const member = await startMember("quord", { dir: (await restore(MONDAY)).dir });
  await fetch(`http://${member.endpoint}/v1/keys/day`, { method: "PUT", body: "wednesday" });
  await member.stop();
  const wednesday = databasePath(member.dir);
  t.mock.timers.enable({ apis: ["Date"], now: Date.now() + 60_000 });
  const first = await restore(wednesday);
  const offer = await refusal(wednesday);
  assert.equal((await restore(wednesday, [...ofTwo("a"), offer.flag])).revision, offer.revision);
  t.mock.timers.tick(60_000);
  const { revision } = await restore(MONDAY);
  assert.ok(revision > Math.max(first.revision, offer.revision) + 60 * 150_000);
});

test("an older file begins above a takeover of a cluster that was just restored", async (t) => {
  const { dir } = await restore(TUESDAY);
  t.mock.timers.enable({ apis: ["Date"], now: Date.now() + 60_000 });
  const { out, err } = await runUtl(["takeover", dir, "--force", "-w=json"]);
  t.mock.timers.tick(60_000);
  assert.equal((await restore(MONDAY)).revision, JSON.parse(out).newRevision + 60 * 200_000, err);
});

test("a clock of 2099 is refused, and the advised bump works", async (t) => {
  const { dir } = await restore(MONDAY);
  t.mock.timers.enable({ apis: ["Date"], now: Date.UTC(2099, 0) });
  for (const argv of [
    ["snapshot", "restore", MONDAY, "--skip-hash-check", `--data-dir=${freshDir()}`],
    ["takeover", dir, "--force"],
  ]) {
    const { status, err } = await runUtl(argv);
    assert.equal(status, 1);
    assert.match(err, /clock says 2099-01-01.*--bump-revision/);
  }
  assert.equal((await restore(MONDAY, ["--bump-revision=1000"])).revision, 1002);
});

test("a clock that was never set chooses no revision, and still takes one that is given", async (t) => {
  const offer = await refusal(MONDAY);
  t.mock.timers.enable({ apis: ["Date"], now: 60_000 });
  for (const flags of [[], ofTwo("a")]) {
    const argv = ["snapshot", "restore", MONDAY, "--skip-hash-check", `--data-dir=${freshDir()}`];
    const { status, err } = await runUtl([...argv, ...flags]);
    assert.equal(status, 1);
    assert.match(err, /clock says 1970-01-01.*--bump-revision/);
  }
  assert.equal((await restore(MONDAY, [...ofTwo("b"), offer.flag])).revision, offer.revision);
  assert.equal((await restore(MONDAY, ["--bump-revision=1000"])).revision, 1002);
});

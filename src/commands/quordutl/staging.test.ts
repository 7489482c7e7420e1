import assert from "node:assert/strict";
import {
  chownSync,
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { ROOT } from "../../../test/lib/binaries.ts";
import { freshDir } from "../../../test/lib/processes.ts";
import { nodeFileIo, openWal, prepareDataDir, readWal } from "../../storage/disk/index.ts";
import { KEYS, listen } from "../../storage/object-store/testkit.ts";
import { fillTargets } from "./staging.ts";
import type { Targets } from "./targets.ts";
import { type Run, runUtl } from "./testkit.ts";

const SNAPSHOT = join(ROOT, "test/data/etcd-3.7.3/snapshot.db");
/** Places of the log: the usual one, and beside, within, at and around the data directory. */
const LOG_PLACES = ["new/data/member/wal", "log", "new/data/a/log", "new/data", "new"];

function targetsIn(root: string, log = LOG_PLACES[0]!): Targets {
  return { dataDir: join(root, "new/data"), walDir: join(root, log) };
}

function restore(file: string, { dataDir, walDir }: Targets, ...flags: string[]): Promise<Run> {
  const targets = [`--data-dir=${dataDir}`, `--wal-dir=${walDir}`];
  return runUtl(["snapshot", "restore", file, ...targets, ...flags]);
}

function fileWith(bytes: Uint8Array): string {
  const path = join(freshDir(), "snapshot.db");
  writeFileSync(path, bytes);
  return path;
}

const start = (targets: Targets): Promise<unknown> => prepareDataDir({ ...targets, warn() {} });

async function assertOnlyRestoreHelps(targets: Targets): Promise<void> {
  await assert.rejects(start(targets), /restore into .* is not finished.*again.*To start empty/);
  const { status, err } = await restore(SNAPSHOT, targets);
  assert.equal(status, 0, err);
  assert.ok(!readdirSync(targets.dataDir).includes(".restoring"));
  assert.equal((await readWal(nodeFileIo, targets.walDir)).lastIndex, 1);
  await start(targets);
}

const whole = readFileSync(SNAPSHOT);
const BAD_FILES: Readonly<Record<string, readonly [bytes: Uint8Array, ...flags: string[]]>> = {
  empty: [new Uint8Array(0)],
  cut: [whole.subarray(0, 100_000)],
  "cut and not hashed": [whole.subarray(0, 102_400), "--skip-hash-check"],
  "changed in one bit": [whole.with(20_000, whole[20_000]! ^ 1)],
  "only a digest": [whole.subarray(-32), "--skip-hash-check"],
  "only zeros": [new Uint8Array(65_536), "--skip-hash-check"],
};

for (const [what, [bytes, ...flags]] of Object.entries(BAD_FILES)) {
  test(`no member starts after the restore of a file that is ${what}`, async () => {
    const targets = targetsIn(freshDir());
    assert.notEqual((await restore(fileWith(bytes), targets, ...flags)).status, 0);
    assert.deepEqual(readdirSync(join(targets.dataDir, ".restoring")), [".unfinished"]);
    await assertOnlyRestoreHelps(targets);
  });
}

test("a failed restore can be repeated, wherever the log is", async () => {
  for (const log of LOG_PLACES) {
    const targets = targetsIn(freshDir(), log);
    assert.equal((await restore(fileWith(whole.subarray(0, 9)), targets)).status, 1);
    await assertOnlyRestoreHelps(targets);
  }
});

test("the certificates that a refused start has made do not stop the next restore", async () => {
  const targets = targetsIn(freshDir());
  await restore(fileWith(new Uint8Array(0)), targets);
  mkdirSync(join(targets.dataDir, "fixtures"));
  await assertOnlyRestoreHelps(targets);
});

test("no member starts after a restore into a new directory was killed", async () => {
  const [root, killed] = [freshDir(), freshDir()];
  await fillTargets(targetsIn(root), async () => cpSync(root, killed, { recursive: true }));
  await assertOnlyRestoreHelps(targetsIn(killed));
});

/** Leaves the files of a restore that has moved its log, but not `member`. */
async function endBetweenRenames(targets: Targets): Promise<void> {
  assert.equal((await restore(SNAPSHOT, targets)).status, 0);
  mkdirSync(join(targets.dataDir, ".restoring"));
  renameSync(join(targets.dataDir, "member"), join(targets.dataDir, ".restoring/member"));
}

test("a restore that was killed between its renames can be repeated", async () => {
  for (const log of LOG_PLACES) {
    const targets = targetsIn(freshDir(), log);
    await endBetweenRenames(targets);
    await assertOnlyRestoreHelps(targets);
  }
});

test("member appears only after the log is in its place", async () => {
  for (const log of ["log", "new/data/a", "new/data/z"]) {
    const targets = targetsIn(freshDir(), log);
    const filling = fillTargets(targets, async ({ dataDir, walDir, publish }) => {
      // A folder with content cannot be replaced, so the log's rename fails.
      const obstacle = join(targets.walDir, "obstacle");
      for (const path of [join(dataDir, "member"), walDir, obstacle])
        mkdirSync(path, { recursive: true });
      await publish();
    });
    await assert.rejects(filling, /not empty|exists/);
    assert.ok(!readdirSync(targets.dataDir).includes("member"), log);
  }
});

test("a repeated restore does not remove a log that a member has used", async () => {
  const targets = targetsIn(freshDir(), "log");
  await endBetweenRenames(targets);
  const { wal } = await openWal({ directory: targets.walDir });
  await wal.append({ hardState: { term: 2, vote: 0n, commit: 1 }, entries: [], mustSync: true });
  await wal.close();
  assert.match((await restore(SNAPSHOT, targets)).err, /wal-dir .* exists/);
  assert.equal((await readWal(nodeFileIo, targets.walDir)).hardState?.term, 2);
});

test("wrong arguments leave nothing behind, and do not undo an earlier failure", async () => {
  const root = freshDir();
  const targets = targetsIn(root, "log");
  const refuseAll = async (): Promise<void> => {
    for (const run of [
      await restore(join(root, "mistyped.db"), targets),
      await restore(root, targets),
      await restore(SNAPSHOT, { ...targets, walDir: join(SNAPSHOT, "log") }),
      await restore(SNAPSHOT, { ...targets, walDir: "/proc/none/log" }),
      await restore(SNAPSHOT, targets, "--name=other"),
      await runUtl(["backup", "restore", join(root, "mistyped"), "--data-dir", targets.dataDir]),
      await runUtl(["backup", "restore", SNAPSHOT, "--data-dir", targets.dataDir]),
    ])
      assert.equal(run.status, 1, run.err);
  };
  await refuseAll();
  assert.deepEqual(readdirSync(root), []);
  await restore(fileWith(new Uint8Array(0)), targets);
  await refuseAll();
  await assertOnlyRestoreHelps(targets);
});

/** Restores from an S3 server that answers each request with this error. */
async function restoreFromFailingS3(
  t: TestContext,
  { dataDir }: Targets,
  status: number,
  error: string,
): Promise<Run> {
  const server = createServer((_, response) =>
    response.writeHead(status).end(`<Error>${error}</Error>`),
  );
  const endpoint = `--s3-endpoint=http://127.0.0.1:${await listen(t, server)}`;
  return runUtl(["backup", "restore", "s3://none/x", "--data-dir", dataDir, endpoint], KEYS);
}

test("a bucket that does not exist is a wrong argument", async (t) => {
  const root = freshDir();
  const { err } = await restoreFromFailingS3(t, targetsIn(root), 404, "<Code>NoSuchBucket</Code>");
  assert.match(err, /NoSuchBucket/);
  assert.deepEqual(readdirSync(root), []);
});

test("the text of an error of S3 does not make it a wrong argument", async (t) => {
  const targets = targetsIn(freshDir());
  const error = "<Code>AccessDenied</Code><Message>open policy: not a directory</Message>";
  await restoreFromFailingS3(t, targets, 403, error);
  await assertOnlyRestoreHelps(targets);
});

test("data that is put back after a failed restore starts, and is not restored over", async () => {
  const [old, targets] = [targetsIn(freshDir()), targetsIn(freshDir())];
  await restore(SNAPSHOT, old);
  await restore(fileWith(new Uint8Array(0)), targets);
  renameSync(join(old.dataDir, "member"), join(targets.dataDir, "member"));
  await start(targets);
  assert.match((await restore(SNAPSHOT, targets)).err, /not empty/);
});

test("a snapshot is restored onto a new volume", async () => {
  const targets = targetsIn(freshDir());
  mkdirSync(join(targets.dataDir, "lost+found"), { recursive: true });
  await restore(SNAPSHOT, targets);
  assert.deepEqual(readdirSync(targets.dataDir), ["lost+found", "member"]);
});

test("the member's user can read what root's failed restore has left", {
  skip: process.geteuid?.() !== 0 && "needs root",
}, async () => {
  const root = freshDir();
  chownSync(root, 1234, 1234);
  await restore(fileWith(new Uint8Array(0)), targetsIn(root));
  for (const path of ["new", "new/data", "new/data/.restoring"])
    assert.equal(statSync(join(root, path)).uid, 1234);
});

import assert from "node:assert/strict";
import childProcess, { type SpawnOptions } from "node:child_process";
import fs from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { actAsWindows, showMocksToImports, useWindowsPaths } from "../../common/system/testkit.ts";
import { freshDir } from "../../../test/lib/processes.ts";
import { prepareDataDir } from "./data-dir.ts";
import { nodeFileIo as io, syncDirectory } from "./file-io.ts";
import { lockFile } from "./lock.ts";
import { SnapshotFiles } from "./snapshot-files.ts";

function hidePrograms(t: TestContext, hidden: RegExp): void {
  const { spawn } = childProcess;
  t.mock.method(childProcess, "spawn", (program: string, args: string[], options: SpawnOptions) =>
    spawn(hidden.test(program) ? "/absent" : program, args, options),
  );
  showMocksToImports(t);
}

/** Checks the locks of a file and of a directory, and calls `whileHeld` for each. */
async function checkLocks(whileHeld = (_path: string): void => {}): Promise<void> {
  const dir = freshDir();
  fs.writeFileSync(join(dir, "db"), "");
  for (const path of [join(dir, "db"), dir]) {
    const fds = [fs.openSync(path, "r"), fs.openSync(path, "r")];
    const race = await Promise.allSettled(fds.map((fd) => lockFile(fd, dir)));
    const [winner, loser] = race[0]!.status === "fulfilled" ? fds : fds.toReversed();
    assert.notEqual(race[0]!.status, race[1]!.status);
    await assert.rejects(lockFile(loser!, dir), /another process is using it/);
    whileHeld(path);
    await io.close(winner!);
    await lockFile(loser!, dir);
    await io.close(loser!);
  }
}

for (const [where, hidden] of [
  ["on the PATH", /^flock|perl/],
  ["at all", /flock/],
] as const) {
  test(`without the command flock ${where}, the lock is still the one of etcd`, async (t) => {
    hidePrograms(t, hidden);
    await checkLocks((path) => {
      assert.equal(childProcess.spawnSync("flock", ["-n", path, "true"]).status, 1);
    });
  });
}

test("a system that cannot lock is told what to install", async (t) => {
  hidePrograms(t, /./);
  await assert.rejects(lockFile(2, "/data"), /install util-linux/);
});

test("Windows locks without any program", async (t) => {
  actAsWindows(t);
  hidePrograms(t, /./);
  await checkLocks();
});

test("on Windows a directory is synced, and its mode gets no warning", async (t) => {
  actAsWindows(t);
  const dataDir = freshDir();
  fs.chmodSync(dataDir, 0o777);
  await prepareDataDir({ dataDir, walDir: "", warn: assert.fail });
  let syncs = 0;
  await syncDirectory({ ...io, sync: (fd) => io.sync(fd).then(() => void syncs++) }, dataDir);
  assert.equal(syncs, 1);
});

test("a data directory on a missing drive is refused", async (t) => {
  useWindowsPaths(t);
  const prepared = prepareDataDir({ dataDir: "Q:\\data", walDir: "", warn: assert.fail });
  await assert.rejects(prepared, /mkdir Q:\\: no such device/);
});

test("on Windows a leader's database replaces the open one (etcd#7489)", async (t) => {
  actAsWindows(t);
  const directory = freshDir();
  const snapshots = new SnapshotFiles({ directory, io, kept: 1, warn: assert.fail });
  fs.writeFileSync(snapshots.databasePath(9), "new");
  const old = fs.openSync(join(directory, "db"), "w");
  t.after(() => fs.closeSync(old));
  assert.equal(fs.readFileSync(await snapshots.adoptDatabase(9), "utf8"), "new");
  assert.deepEqual(fs.readdirSync(directory), ["db"]);
});

test("on Windows an old database that cannot be removed does not stop the new one", async (t) => {
  actAsWindows(t);
  const [directory, warn] = [freshDir(), t.mock.fn()];
  const unlink = () => Promise.reject(new Error("EBUSY"));
  const snapshots = new SnapshotFiles({ directory, io: { ...io, unlink }, kept: 1, warn });
  fs.writeFileSync(snapshots.databasePath(9), "new");
  fs.writeFileSync(join(directory, "db"), "old");
  assert.equal(fs.readFileSync(await snapshots.adoptDatabase(9), "utf8"), "new");
  assert.equal(warn.mock.callCount(), 1);
});

test("a PATH that denies access does not prevent the lock", async (t) => {
  const [dir, path] = [freshDir(), process.env["PATH"]];
  t.after(() => void (process.env["PATH"] = path));
  fs.writeFileSync(join(dir, "flock"), "");
  process.env["PATH"] = dir;
  await checkLocks();
});

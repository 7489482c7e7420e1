import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import {
  chmodSync,
  closeSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import {
  checkDataDir,
  DataDirError,
  dataDirPaths,
  prepareDataDir,
  removeUnfinished,
} from "./data-dir.ts";
import { LockError, lockFile } from "./lock.ts";

const root = mkdtempSync(join(tmpdir(), "data-dir-"));
after(() => rmSync(root, { recursive: true }));

const silent = () => {};

test("missing directories are made with their parents, for nobody else to read", async () => {
  const dataDir = join(root, "a", "b");
  const paths = await prepareDataDir({ dataDir, walDir: "", warn: assert.fail });
  assert.deepEqual(paths, {
    path: dataDir,
    snap: join(dataDir, "member", "snap"),
    wal: join(dataDir, "member", "wal"),
  });
  for (const path of [dataDir, paths.snap, paths.wal]) {
    assert.equal(statSync(path).mode & 0o777, 0o700);
  }
});

test("the log may have a directory of its own", () => {
  const { wal } = dataDirPaths({ dataDir: "/data", walDir: "/fast/wal" });
  assert.equal(wal, "/fast/wal");
});

test("a directory that others may look into is reported, and is left as it was", async () => {
  const dataDir = join(root, "open");
  mkdirSync(dataDir);
  chmodSync(dataDir, 0o755);
  const warnings: string[] = [];
  await prepareDataDir({ dataDir, walDir: "", warn: (text) => warnings.push(text) });
  assert.deepEqual(warnings, [
    `directory ${dataDir} has permission 0755: other users may reach the data; ` +
      "chmod 700 is recommended",
  ]);
  assert.deepEqual(readdirSync(dataDir), ["member"]);
});

test("a path through a file, or to one, is explained", async () => {
  const file = join(root, "file");
  writeFileSync(file, "");
  for (const dataDir of [file, join(file, "data")]) {
    await assert.rejects(prepareDataDir({ dataDir, walDir: "", warn: silent }), (error) => {
      assert.ok(error instanceof DataDirError);
      const reason = `cannot access data directory: mkdir ${file}: not a directory`;
      return error.message === reason;
    });
  }
});

test("a directory that cannot be written is explained", async (t) => {
  if (process.getuid?.() === 0) return t.skip("root writes everywhere");
  const dataDir = join(root, "closed");
  mkdirSync(dataDir, { mode: 0o500 });
  await assert.rejects(prepareDataDir({ dataDir, walDir: "", warn: silent }), /permission denied/);
});

// As in a volume whose directory was deleted: mkdir fails with ENOENT though the parent exists.
test("a place that takes no directories is reported at once", async (t) => {
  if (process.platform !== "linux") return t.skip("needs /proc");
  for (const dataDir of ["/proc/none", "/proc/none/data"]) {
    await assert.rejects(prepareDataDir({ dataDir, walDir: "", warn: silent }), {
      message:
        "cannot access data directory: mkdir /proc/none: no such file or directory " +
        "(its parent was deleted, or takes no files)",
    });
  }
});

for (const [folders, isRefused] of [
  [[".restoring/member"], true],
  [[".restoring/member", "member.old"], true],
  [[".restoring/member", "member"], false],
  [[".restoring"], false],
] as const) {
  test(`a start with ${folders.join(", ")} is ${isRefused ? "refused" : "allowed"}`, async () => {
    const dataDir = mkdtempSync(join(root, "restored-"));
    for (const folder of folders) mkdirSync(join(dataDir, folder), { recursive: true });
    const start = prepareDataDir({ dataDir, walDir: "", warn: silent });
    await (isRefused ? assert.rejects(start, /restore into .* is not finished/) : start);
    assert.equal(readdirSync(dataDir).includes("member"), !isRefused);
  });
}

test("a restore's folder that cannot be listed is explained", async () => {
  const dataDir = mkdtempSync(join(root, "restored-"));
  // Root could list a folder without permissions.
  writeFileSync(join(dataDir, ".restoring"), "");
  await assert.rejects(prepareDataDir({ dataDir, walDir: "", warn: silent }), (error) => {
    assert.ok(error instanceof DataDirError);
    assert.match(error.message, /^cannot tell whether .*\.restoring: not a directory$/);
    return true;
  });
});

test("a data directory that is there must be readable", () => {
  symlinkSync("loop", join(root, "loop"));
  checkDataDir(join(root, "missing"));
  assert.throws(() => checkDataDir(join(root, "loop")), {
    message: `open ${join(root, "loop")}: too many levels of symbolic links`,
  });
});

test("what a crash left unfinished is removed, and nothing else", async () => {
  const paths = await prepareDataDir({ dataDir: join(root, "crashed"), walDir: "", warn: silent });
  const kept = ["0000000000000001-0000000000000002.snap", "db"];
  for (const file of [...kept, "tmp123", "db.tmp.9"]) writeFileSync(join(paths.snap, file), "");
  await removeUnfinished(paths);
  assert.deepEqual(readdirSync(paths.snap).toSorted(), kept);
});

test("a locked file is refused at the first attempt, until the other lets go", async (t) => {
  const path = join(root, "db");
  const first = openSync(path, "w");
  const second = openSync(path, "r+");
  await lockFile(first, "/data");
  const timers = t.mock.method(globalThis, "setTimeout");
  await assert.rejects(lockFile(second, "/data"), (error) => {
    assert.ok(error instanceof LockError);
    assert.equal(
      error.message,
      "cannot lock the data directory /data: another process is using it",
    );
    return true;
  });
  assert.equal(timers.mock.callCount(), 1, "each attempt and each pause has a timer");
  closeSync(first);
  await lockFile(second, "/data");
  closeSync(second);
});

test("the lock goes with the process that holds it", async () => {
  const path = join(root, "held");
  const script = `
    import { openSync } from "node:fs";
    import { lockFile } from ${JSON.stringify(new URL("./lock.ts", import.meta.url).href)};
    await lockFile(openSync(${JSON.stringify(path)}, "w"), "/data");
    console.log("locked");
    setInterval(() => {}, 1000);`;
  const holder = spawn(process.execPath, ["--input-type=module-typescript", "-e", script]);
  await once(holder.stdout, "data");
  const fd = openSync(path, "r+");
  await assert.rejects(lockFile(fd, "/data"), LockError);
  holder.kill("SIGKILL");
  await once(holder, "exit");
  await lockFile(fd, "/data");
  closeSync(fd);
});

test("a slow flock gets its lock, and one that hangs is named", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const fd = openSync(join(root, "slow"), "w");
  t.after(() => closeSync(fd));
  const lockAfter = (ms: number): Promise<void> => {
    const locked = lockFile(fd, "/data");
    t.mock.timers.tick(ms);
    return locked;
  };
  await lockAfter(60_000);
  await assert.rejects(lockAfter(120_000), /flock has not ended within 120 s/);
});

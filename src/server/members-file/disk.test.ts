import assert from "node:assert/strict";
import { existsSync, mkdirSync, readdirSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { basename, dirname, join, relative } from "node:path";
import { test } from "node:test";
import { freshDir } from "../../../test/lib/processes.ts";
import { dataDirPaths, type FileIo, nodeFileIo } from "../../storage/disk/index.ts";
import { SEGMENT_BYTES } from "../../storage/wal/index.ts";
import { putAside } from "./aside.ts";
import { diskOf } from "./disk.ts";

/** A folder with these files, and the data directory `data` in it. */
function fixture(files: readonly string[], log = "") {
  const root = freshDir();
  for (const file of files) {
    mkdirSync(dirname(join(root, file)), { recursive: true });
    writeFileSync(join(root, file), "12345");
  }
  const config = { dataDir: join(root, "data"), walDir: log && join(root, log) };
  const list = (): string[] =>
    readdirSync(root, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map(({ parentPath, name }) => relative(root, join(parentPath, name)))
      .sort();
  return { dir: dataDirPaths(config), disk: diskOf(config), list };
}

const DB = "data/member/snap/db";

test("data is put aside under a free name, also if --wal-dir names the usual place", async () => {
  const files = [DB, "data/member/wal/0.wal", "data/member.damaged-1/old"];
  const { disk, list } = fixture(files, "data/member/wal");
  assert.equal(basename(await disk.putAside("damaged-1")), "member.damaged-1-2");
  assert.deepEqual(await disk.prepare(), { kind: "empty" });
  assert.deepEqual(
    list(),
    files.map((file) => file.replace("member/", "member.damaged-1-2/")),
  );
});

test("what an interrupted restore has left stops an empty start, but no repair", async () => {
  const left = "data/.restoring/member/snap/db";
  await assert.rejects(fixture([left]).disk.prepare(), /is not finished/);
  const { disk } = fixture([left, DB, "data/member/wal/0.wal"]);
  await disk.putAside("damaged-1");
  assert.deepEqual(await disk.prepare(), { kind: "empty" });
});

test("with --wal-dir, a start after a crash at any step finds all of the data or none", async () => {
  const logs = ["0.wal", "1.wal", "damaged", "directory-ids", "member-claim", "peer-features"];
  const before = [DB, ...logs.map((file) => `log/${file}`), "log/notes"].sort();
  const after = ["data/member.x/snap/db", "log/notes", ...logs.map((file) => `log/wal.x/${file}`)];
  for (let steps = 0, isDone = false; !isDone; steps++) {
    const { dir, disk, list } = fixture(before, "log");
    let left = steps;
    const step = async (): Promise<void> => assert.ok(left-- > 0, "crash");
    const io: FileIo = {
      ...nodeFileIo,
      mkdir: (...args) => step().then(() => nodeFileIo.mkdir(...args)),
      rename: (...args) => step().then(() => nodeFileIo.rename(...args)),
    };
    await putAside(io, dir, "x").catch((error: Error) => assert.match(error.message, /crash/));
    isDone = left >= 0;
    const { kind } = await disk.prepare();
    assert.deepEqual([kind, list()], steps === 0 ? ["member", before] : ["empty", after]);
  }
});

test("a repair needs room for the database, and leaves its own time on the folder", async () => {
  const { dir, disk } = fixture([DB, "data/member.removed-1/old"]);
  utimesSync(dirname(dir.snap), 0, 0);
  assert.equal((await disk.repairFacts()).room[0]!.neededBytes, 5 + SEGMENT_BYTES);
  const path = await disk.putAside("damaged-1");
  const { earlier } = await disk.repairFacts();
  assert.deepEqual(
    earlier.map((one) => [one.path, one.atMs > 0]),
    [[path, true]],
  );
});

test("a vanished directory is created only by the repair, which then counts as one", async () => {
  const { dir, disk } = fixture([DB]);
  rmSync(dir.path, { recursive: true });
  assert.ok((await disk.repairFacts()).room.every(({ freeBytes }) => freeBytes > 0));
  assert.ok(!existsSync(dir.path));
  await disk.putAside("damaged-1");
  assert.equal((await disk.repairFacts()).earlier.length, 1);
});

import assert from "node:assert/strict";
import {
  constants,
  existsSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, beforeEach, test } from "node:test";
import { nodeFileIo } from "./file-io.ts";
import { openLocked } from "./lock.ts";
import { WatchedIo } from "./watched-io.ts";

const FLAGS = constants.O_RDWR | constants.O_CREAT;

const root = mkdtempSync(join(tmpdir(), "lock-"));
const path = join(root, "db");
beforeEach(() => writeFileSync(path, "old"));
after(() => rmSync(root, { recursive: true }));

test("a file that is replaced before its lock is granted is given up for the new one", async () => {
  writeFileSync(`${path}.new`, "new");
  const io = new WatchedIo(nodeFileIo);
  const locked: string[] = [];
  const fd = await openLocked(io, path, FLAGS, async (opened) => {
    if (locked.push(readFileSync(opened, "utf8")) === 1) renameSync(`${path}.new`, path);
  });
  await io.close(fd);
  assert.deepEqual(locked, ["old", "new"]);
});

test("a file that is deleted before its lock is granted is not created again", async () => {
  const opening = openLocked(nodeFileIo, path, FLAGS, async () => rmSync(path));
  await assert.rejects(opening, { code: "ENOENT" });
  assert.equal(existsSync(path), false);
});

test("a file system on which a path and its descriptor differ in inode is locked once", async (t) => {
  const io = { ...nodeFileIo, inode: async (file: string | number) => (file === path ? 1n : 2n) };
  const lock = t.mock.fn(async () => {});
  await io.close(await openLocked(io, path, FLAGS, lock));
  assert.equal(lock.mock.callCount(), 1);
});

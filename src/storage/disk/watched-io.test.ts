import assert from "node:assert/strict";
import { constants } from "node:fs";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { MemoryFiles, systemError } from "./memory-files.ts";
import { WatchedIo } from "./watched-io.ts";

test("the oldest call is known by the present name of its file, until it ends or fails", async () => {
  const [writing, syncing] = [Promise.withResolvers<number>(), Promise.withResolvers<void>()];
  const files = new MemoryFiles();
  files.addDirectory("/wal");
  Object.assign(files, { write: () => writing.promise, sync: () => syncing.promise });
  const io = new WatchedIo(files);
  const fd = await io.open("/wal/0.tmp", constants.O_RDWR | constants.O_CREAT);
  await io.rename("/wal/0.tmp", "/wal/1.wal");
  const [write, sync] = [io.write(fd, new Uint8Array(1), 0), io.sync(fd)];
  await io.size(fd);
  assert.deepEqual(io.oldestCall, { doing: "write", path: "/wal/1.wal" });
  writing.resolve(1);
  await write;
  assert.deepEqual(io.oldestCall, { doing: "sync", path: "/wal/1.wal" });
  syncing.reject(new Error("EIO"));
  await assert.rejects(sync);
  assert.equal(io.oldestCall, undefined);
});

test("a file is lost if another process takes its name, and not if the member does", async () => {
  const files = new MemoryFiles();
  const inodes = new Map<string | number, bigint>();
  const inode = async (file: string | number): Promise<bigint> => {
    await setImmediate();
    return inodes.get(file) ?? Promise.reject(systemError("EIO", "stat", String(file)));
  };
  const io = new WatchedIo(Object.assign(files, { inode }));
  const lost = () => io.lost((path) => path === "/db");
  const flags = constants.O_RDWR | constants.O_CREAT;
  inodes.set(await io.open("/db", flags), 1n).set(await io.open("/received", flags), 2n);
  assert.deepEqual(await lost(), [], "an I/O error");
  inodes.set("/db", 7n);
  assert.deepEqual(await lost(), [], "a file system whose inodes have never agreed");
  inodes.set("/db", 1n);
  assert.deepEqual(await lost(), []);
  const checking = lost();
  inodes.set("/db", 2n);
  await io.rename("/received", "/db");
  assert.deepEqual([await checking, await lost()], [[], []]);
  inodes.set("/db", 3n);
  assert.deepEqual(await lost(), ["/db"]);
});

import assert from "node:assert/strict";
import { constants } from "node:fs";
import { test } from "node:test";
import { deferred } from "../../common/base/index.ts";
import { MemoryFiles } from "./memory-files.ts";
import { WatchedIo } from "./watched-io.ts";

test("the oldest call is known by the present name of its file, until it ends or fails", async () => {
  const [writing, syncing] = [deferred<number>(), deferred<void>()];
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

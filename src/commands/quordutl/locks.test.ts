import assert from "node:assert/strict";
import fs from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { actAsWindows, showMocksToImports } from "../../common/system/testkit.ts";
import { lockFile, nodeFileIo as io } from "../../storage/disk/index.ts";
import { Original } from "../../server/replay/testkit.ts";
import { freshDir } from "../../../test/lib/processes.ts";
import { databasePath } from "./database.ts";
import { runUtl } from "./testkit.ts";

async function writeDatabase(path: string, value: string): Promise<void> {
  const original = await Original.open(join(freshDir(), "db"));
  original.put("key", value);
  fs.mkdirSync(dirname(path), { recursive: true });
  fs.writeFileSync(path, Buffer.concat(await Array.fromAsync(await original.snapshot())));
  await original.close();
}

test("defrag does not bring back a database that was replaced before it got the lock", async (t) => {
  const dir = freshDir();
  const [path, received] = [databasePath(dir), join(dir, "received")];
  await writeDatabase(path, "outdated");
  await writeDatabase(received, "from the leader");
  const { open } = io;
  t.mock.method(io, "open").mock.mockImplementationOnce(async (...args) => {
    const fd = await open(...args);
    fs.renameSync(received, path);
    return fd;
  });
  const { status, err } = await runUtl(["defrag", "--data-dir", dir]);
  assert.equal(status, 0, err);
  assert.ok(fs.readFileSync(path).includes("from the leader"));
});

test("on Windows no server gets the lock until defrag has replaced the database", async (t) => {
  const dir = freshDir();
  await writeDatabase(databasePath(dir), "kept");
  actAsWindows(t);
  await t.test("a server starts just before the rename", async (inner) => {
    const { rename } = fs.promises;
    const renames = inner.mock.method(fs.promises, "rename", async (from: string, to: string) => {
      const fd = fs.openSync(to, "r+");
      await assert.rejects(lockFile(fd, dir), /another process/).finally(() => io.close(fd));
      await rename(from, to);
    });
    showMocksToImports(inner);
    const { status, err } = await runUtl(["defrag", "--data-dir", dir]);
    assert.equal(status, 0, err);
    assert.equal(renames.mock.callCount(), 1);
  });
});

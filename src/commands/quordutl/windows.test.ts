import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { actAsWindows, useWindowsPaths } from "../../common/system/testkit.ts";
import { openStore } from "../../storage/object-store/index.ts";
import { Original } from "../../server/replay/testkit.ts";
import { freshDir } from "../../../test/lib/processes.ts";
import { isWithin } from "./targets.ts";
import { runUtl } from "./testkit.ts";

test("a restore, a defragmentation and a takeover keep the rules of Windows", async (t) => {
  const root = freshDir();
  const [snapshot, dir] = [join(root, "snapshot"), join(root, "data")];
  const original = await Original.open(join(root, "db"));
  original.put("colour", "green");
  writeFileSync(snapshot, Buffer.concat(await Array.fromAsync(await original.snapshot())));
  await original.close();
  actAsWindows(t);
  const wal = `--wal-dir=${join(root, "wal")}`;
  for (const argv of [
    ["snapshot", "restore", snapshot, "--data-dir", dir, wal],
    ["defrag", "--data-dir", dir],
    ["takeover", dir, wal, "--force"],
    ["verify", dir, wal],
  ]) {
    const { status, err } = await runUtl(argv);
    assert.equal(status, 0, err);
  }
});

test("a log beside the data directory, or on another drive, is not within it", (t) => {
  useWindowsPaths(t);
  const logs = ["C:\\data\\wal", "C:\\wal", "D:\\data\\wal"];
  assert.deepEqual(
    logs.filter((log) => isWithin("c:\\data", log)),
    ["C:\\data\\wal"],
  );
});

test("a drive letter before a folder of backups is not taken for a machine", (t) => {
  const open = (path: string): string => openStore(path, { flags: {}, env: {} }).url;
  assert.throws(() => open("D:\\backups"), /another machine/);
  useWindowsPaths(t);
  assert.equal(open("D:/backups"), "D:\\backups");
  assert.throws(() => open("nas:/backups"), /another machine/);
});

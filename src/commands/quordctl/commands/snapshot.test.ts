import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT } from "../../../../test/lib/binaries.ts";
import { freshDir } from "../../../../test/lib/processes.ts";
import { runCtl } from "../testkit.ts";

const BACKUP = join(ROOT, "test/data/etcd-3.7.3/snapshot.db");

test("snapshot status prints what etcdctl 3.5.16 prints", async () => {
  const { out, err } = await runCtl(["snapshot", "status", BACKUP]);
  assert.equal(String(out), "5ab62f1, 145, 2228, 418 kB\n");
  assert.match(err, /^Deprecated: Use `quordutl snapshot status` instead/);
  const json = await runCtl(["-w", "json", "snapshot", "status", BACKUP]);
  assert.deepEqual(Object.keys(JSON.parse(String(json.out))), [
    "hash",
    "revision",
    "totalKey",
    "totalSize",
  ]);
  assert.equal((await runCtl(["snapshot", "status"])).status, 128);
  assert.equal((await runCtl(["snapshot", "status", `${BACKUP}.missing`])).status, 1);
});

test("snapshot restore ignores the flags for connections, which scripts pass", async () => {
  const dir = join(freshDir(), "data");
  const line = [
    "--endpoints=127.0.0.1:1",
    "--cacert=none",
    "snapshot",
    "restore",
    BACKUP,
    "--data-dir",
    dir,
  ];
  assert.equal((await runCtl(line)).status, 0);
  const { out } = await runCtl(["snapshot", "status", join(dir, "member/snap/db")]);
  assert.match(String(out), /^\w+, 145, /);
  assert.match((await runCtl(line)).err, /not empty/);
});

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { before, test } from "node:test";
import { commitTo, PageFile, runSlices } from "../../storage/disk/index.ts";
import { BUMPED_REVISION_MAX } from "../../state/apply/index.ts";
import { foundCluster, rewriteDatabase, SILENT_LOG } from "../../server/restore/index.ts";
import { ROOT } from "../../../test/lib/binaries.ts";
import { freshDir, startMember } from "../../../test/lib/processes.ts";
import { databasePath } from "./database.ts";
import { runUtl } from "./testkit.ts";

const REFUSAL = /Error: a new cluster cannot begin above revision/;
const empty = freshDir();
before(async () => (await startMember("quord", { dir: empty })).stop());

async function restore(from: string, bump: number | bigint) {
  const dir = join(freshDir(), "new");
  const flags = ["--skip-hash-check", `--bump-revision=${bump}`, "--mark-compacted"];
  const argv = ["snapshot", "restore", databasePath(from), `--data-dir=${dir}`, ...flags];
  return { ...(await runUtl(argv)), dir };
}

test("neither a restore nor a defragmentation keeps what the free pages hold", async () => {
  const { dir } = await restore(empty, 1);
  const file = await PageFile.open(databasePath(dir), {});
  const db = await file.openDb();
  await runSlices(file, db.recoverFreePages());
  for (const value of ["hunter2;".repeat(20_000), "changed"]) {
    db.bucket("test").put(Buffer.from("secret"), Buffer.from(value));
    await commitTo(file, db);
  }
  await file.close();
  const hasSecret = (at: string): boolean => readFileSync(databasePath(at)).includes("hunter2;");
  assert.ok(hasSecret(dir));
  assert.ok(!hasSecret((await restore(dir, 1)).dir));
  await runUtl(["defrag", `--data-dir=${dir}`]);
  assert.ok(!hasSecret(dir));
});

test("a bump near or beyond 2^53 is refused, and leaves no member", async () => {
  for (const bump of [BUMPED_REVISION_MAX + 1, 2n ** 53n, 2n ** 64n - 1n]) {
    const { err, dir } = await restore(empty, bump);
    assert.match(err, REFUSAL);
    assert.equal(existsSync(join(dir, "member")), false);
  }
});

test("bumps of restores and takeovers add up to the limit, at which a member serves", async (t) => {
  const { dir } = await restore(empty, BUMPED_REVISION_MAX);
  assert.match((await restore(dir, 1)).err, REFUSAL);
  assert.match((await runUtl(["takeover", dir, "--force"])).err, REFUSAL);
  const member = await startMember("quord", { dir });
  t.after(() => member.kill());
  const init = { method: "POST", body: JSON.stringify({ key: btoa("k") }) };
  const reply = await fetch(`http://${member.endpoint}/v3/kv/put`, init);
  assert.match(await reply.text(), /"revision":"9006000000000001"/);
});

test("a directory that etcdutl has bumped too far is refused with the reason", async () => {
  const { dir } = await restore(empty, 1);
  const url = "http://localhost:2380";
  const flags = { name: "a", initialCluster: `a=${url}`, advertisedPeerUrls: [url] };
  const founding = await foundCluster(SILENT_LOG, { ...flags, token: "etcd-cluster" });
  const file = await PageFile.open(databasePath(dir), {});
  const db = await file.openDb();
  await runSlices(file, db.recoverFreePages());
  await rewriteDatabase(SILENT_LOG, { file, db }, founding, 1.8e18);
  await file.close();
  for (const said of [
    (await restore(dir, 1)).err,
    (await runUtl(["takeover", dir, "--force"])).err,
    String(spawnSync(join(ROOT, "bin/quord"), ["preflight", `--data-dir=${dir}`]).stdout),
  ])
    assert.match(said, /the highest that quord supports/);
});

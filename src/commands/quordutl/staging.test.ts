import assert from "node:assert/strict";
import { cpSync, mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { freshDir } from "../../../test/lib/processes.ts";
import { prepareDataDir } from "../../storage/disk/index.ts";
import { fillTargets, type Targets } from "./staging.ts";

function targetsIn(root: string): Targets {
  return { dataDir: join(root, "new/data"), walDir: join(root, "new/data/member/wal") };
}

test("no member starts after a restore into a new directory was killed", async () => {
  const [root, killed] = [freshDir(), freshDir()];
  await fillTargets(targetsIn(root), async () => cpSync(root, killed, { recursive: true }));
  const targets = targetsIn(killed);
  await assert.rejects(prepareDataDir({ ...targets, warn() {} }), /is not finished/);
  await fillTargets(targets, async ({ walDir }) => mkdirSync(walDir, { recursive: true }));
  assert.deepEqual(readdirSync(targets.dataDir), ["member"]);
});

test("a restore that fails removes the directories that it has made", async () => {
  const root = freshDir();
  const failing = fillTargets(targetsIn(root), () => Promise.reject(new Error("no space")));
  await assert.rejects(failing, /no space/);
  assert.deepEqual(readdirSync(root), []);
});

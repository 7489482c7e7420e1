import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Recorder } from "../../../src/commands/quordutl/backup/testkit.ts";
import { runUtl } from "../../../src/commands/quordutl/testkit.ts";
import { START_MS } from "../../../src/server/replay/testkit.ts";
import { ctlProgram } from "../../lib/binaries.ts";
import { freshDir, run, startMember } from "../../lib/processes.ts";

const PATIENT = ["--dial-timeout=1m", "--command-timeout=1m"];

test("a member that was restored onto a new volume answers for times before any write", async (t) => {
  const recorder = await Recorder.open(freshDir());
  t.after(() => recorder.original.close());
  await recorder.snapshot();
  recorder.original.put("shop/workers", "4");
  await recorder.segment();
  const dir = freshDir();
  mkdirSync(join(dir, "lost+found"));
  assert.equal((await runUtl(["backup", "restore", recorder.folder, "--data-dir", dir])).status, 0);
  const member = await startMember("quord", { dir });
  t.after(() => member.stop());
  const get = (ms: number) => {
    const args = ["get", "shop/workers", "--at", new Date(ms).toISOString(), ...PATIENT];
    return run(ctlProgram("quord"), ["--endpoints", member.endpoint, ...args]);
  };
  const [later, earlier] = await Promise.all([get(START_MS + 1000), get(START_MS - 1000)]);
  assert.equal(later.stdout, "shop/workers\n4\n", later.stderr);
  assert.match(earlier.stderr, /the history begins later/);
});

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ctlProgram, ROOT } from "../../test/lib/binaries.ts";
import { freePort, run, startMember } from "../../test/lib/processes.ts";

test("the build has made the snapshot of the tools", () => {
  assert.ok(existsSync(join(ROOT, "dist/snapshot/tools.blob")), "npm run build says why not");
});

test("a tool from the snapshot has timers that fire, and its own clock and time zone", async () => {
  const args = [`--endpoints=127.0.0.1:${await freePort()}`, "--command-timeout=1s", "get", "key"];
  const before = Date.now();
  const { stderr } = spawnSync(join(ROOT, "bin/quordctl"), args, {
    env: { ...process.env, TZ: "Asia/Kolkata" },
    encoding: "utf8",
    timeout: 60_000,
  });
  assert.match(stderr, /Error: context deadline exceeded\n$/);
  const { ts } = JSON.parse(stderr.split("\n")[0]!) as { ts: string };
  assert.match(ts, /\+0530$/);
  assert.ok(Date.parse(ts) >= before, ts);
});

test("a command under `quordctl lock` inherits none of the launcher's settings", async (t) => {
  const member = await startMember("quord");
  t.after(() => member.kill());
  const words = ["--endpoints", member.endpoint, "lock", "env", "env"];
  const { stdout } = await run("env", ["-u", "GLIBC_TUNABLES", ctlProgram("quord"), ...words]);
  assert.deepEqual(stdout.match(/^(ETCD_LOCK_KEY|GLIBC_TUNABLES|QUORD_TUNED)/gm), [
    "ETCD_LOCK_KEY",
  ]);
});

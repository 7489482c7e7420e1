import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { copyFileSync, writeFileSync } from "node:fs";
import { constants } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { freshDir } from "../test/lib/processes.ts";

const cwd = freshDir();
copyFileSync(join(import.meta.dirname, "from-node.cjs"), join(cwd, "from-node.cjs"));
const START = 'require("./from-node.cjs")("tool")';

test("the variable that turns off TLS checks is only kept for the user's programs", () => {
  writeFileSync(join(cwd, "tool.cjs"), "console.log(JSON.stringify(process.env))");
  const env = { NODE_TLS_REJECT_UNAUTHORIZED: "0" };
  const seen = JSON.parse(String(execFileSync(process.execPath, ["-e", START], { cwd, env })));
  assert.equal(seen.NODE_TLS_REJECT_UNAUTHORIZED, undefined);
  assert.equal(seen.QUORD_KEPT_NODE_TLS_REJECT_UNAUTHORIZED, "0");
});

test("the user's programs are searched as the user has set it on Windows", () => {
  writeFileSync(
    join(cwd, "tool.cjs"),
    "console.log(process.env.NoDefaultCurrentDirectoryInExePath)",
  );
  for (const [given, seen] of Object.entries({ quord: "undefined\n", 1: "1\n" })) {
    const env = { NoDefaultCurrentDirectoryInExePath: given };
    assert.equal(String(execFileSync(process.execPath, ["-e", START], { cwd, env })), seen);
  }
});

for (const signal of ["SIGTERM", "SIGHUP", "SIGQUIT", "SIGUSR1", "SIGUSR2"] as const) {
  test(`under Plug'n'Play, ${signal} reaches the command and opens no debugger`, async (t) => {
    writeFileSync(join(cwd, "tool"), "ulimit -c 0; exec cat");
    const args = ["--inspect-port=0", "-e", `process.versions.pnp = "3"; ${START}`];
    const parent = spawn(process.execPath, args, { cwd });
    t.after(() => parent.stdin.destroy());
    parent.stdin.write("ready");
    await once(parent.stdout, "data");
    parent.kill(signal);
    const printed = once(parent.stderr, "data").then(String);
    const outcome = await Promise.race([once(parent, "exit"), printed]);
    assert.deepEqual(outcome, [128 + constants.signals[signal], null]);
  });
}

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { test } from "node:test";
import { freshDir } from "../processes.ts";
import { findProgram } from "../system-programs.ts";
import { slowDisk } from "./disk-faults.ts";

const skip = findProgram("strace") === undefined || process.getuid?.() !== 0;

test("a slow disk that has delayed no call fails its check", { skip }, async (t) => {
  const cwd = freshDir();
  const script = "while read -r line; do touch log other; sync log; echo; done";
  const shell = spawn("sh", ["-c", script], { cwd });
  t.after(() => shell.kill());
  const syncWithSlow = async (file: string): Promise<void> => {
    const heal = await slowDisk(shell.pid!, 1, [join(cwd, file)]);
    shell.stdin.write("\n");
    await once(shell.stdout, "data");
    await heal();
  };
  await syncWithSlow("log");
  await assert.rejects(syncWithSlow("other"), /has delayed no call/);
});

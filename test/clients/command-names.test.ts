import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { COMMAND_NAMES } from "../../src/common/command-line/index.ts";

for (const [program, names] of Object.entries(COMMAND_NAMES)) {
  test(`suggestions know exactly the commands that ${program} offers to a shell`, () => {
    const main = join(import.meta.dirname, "../../src/commands", program, "main.ts");
    const answer = execFileSync(process.execPath, [main, "__completeNoDesc", ""], {
      encoding: "utf8",
      stdio: "pipe",
    });
    assert.deepEqual(answer.match(/^\w\S*$/gm)?.toSorted(), names.split(" "));
  });
}

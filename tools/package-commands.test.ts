import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { readFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT } from "../test/lib/binaries.ts";
import { freshDir } from "../test/lib/processes.ts";

const { bin } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));

for (const name of ["quord", "quordctl", "quordutl"]) {
  test(`the package's ${name} starts from the kernel, from a shell and from Node.js`, () => {
    const file = join(ROOT, bin[name]);
    const expected = execFileSync(join(ROOT, "bin", name), ["--version"], { encoding: "utf8" });
    for (const [program, ...args] of [[file], ["bash", file], [process.execPath, file]]) {
      const { stdout, stderr } = spawnSync(program!, [...args, "--version"], { encoding: "utf8" });
      assert.equal(stdout + stderr, expected, program);
    }
  });
}

test("a command starts through a link to its folder", () => {
  const link = join(freshDir(), "commands");
  symlinkSync(join(ROOT, "bin"), link);
  assert.match(String(execFileSync(join(link, "quord"), ["--version"])), /^quord Version/m);
});

test('every way to load "quord" itself names the two libraries', () => {
  for (const script of ['require("quord")', 'import { connect, startTestServer } from "quord"']) {
    const { stderr } = spawnSync(process.execPath, ["-e", script], { cwd: ROOT, encoding: "utf8" });
    assert.match(stderr, /^Error: .*Import from "quord\/client", or from "quord\/testing"/m);
  }
});

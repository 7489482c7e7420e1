import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT } from "../../test/lib/binaries.ts";
import { freshDir } from "../../test/lib/processes.ts";
import type { Source } from "../tidy/sources.ts";
import { groupTests } from "./groups.ts";
import { allTests, testsReachedBy, filesUnder } from "./select.ts";
import { tierOf } from "./tiers.ts";

function source(path: string, targets: readonly string[], text = ""): Source {
  const imports = targets.map((target) => ({ target, isTypeOnly: false, line: 1 }));
  return { path, text, lines: [], module: undefined, isTest: path.includes("test"), imports };
}

test("a change reaches the tests that import it, and those that run its build", () => {
  const sources = [
    source("src/b.ts", ["src/a.ts"]),
    source("src/b.test.ts", ["src/b.ts"]),
    source("test/start.ts", [], 'spawn(serverProgram("quord"))'),
    source("test/c.test.ts", ["test/start.ts"]),
    source("tools/d.test.ts", []),
  ];
  const reached = (path: string) => testsReachedBy([path], sources);
  assert.deepEqual(reached("src/a.ts"), ["src/b.test.ts", "test/c.test.ts"]);
  assert.deepEqual(reached("src/b.test.ts"), ["src/b.test.ts"]);
  assert.deepEqual(reached("README.md"), ["tools/d.test.ts"]);
  assert.equal(reached("test/data/db").length, 3);
});

test("a path chooses the tests in its folder, and not those of a longer name", () => {
  const tests = ["src/a/b.test.ts", "src/ab/c.test.ts"];
  assert.deepEqual(filesUnder(["src/a"], tests), [tests[0]]);
  assert.deepEqual(filesUnder([tests[1]!], tests), [tests[1]]);
});

test("the files of a layer share a process, unless they ask for their own", () => {
  const [a, b, c] = ["apply/a", "apply/b", "auth/c"].map((name) => `src/state/${name}.test.ts`);
  const read = (file: string) => (file === b ? "// Needs its own process: it exits.\n" : "");
  const [d, e, f] = ["test/d.test.ts", "test/e.test.ts", "test/lib/f.test.ts"];
  const groups = groupTests([a!, b!, c!, d, e, f, "tools/g.test.ts"], read);
  assert.deepEqual(groups, [[d, e, f], ["tools/g.test.ts"], [a, c], [b]]);
});

test("each file is in one group, and the files of a group form it again", () => {
  const groups = groupTests(allTests(ROOT), () => "");
  assert.deepEqual(groups.flat().sort(), allTests(ROOT));
  for (const group of groups)
    assert.deepEqual(
      groupTests(group, () => ""),
      [group],
    );
});

test("the tests of the core are unit tests, unless they say otherwise", () => {
  for (const [file, text, tier] of [
    ["src/storage/mvcc/a.test.ts", "", "unit"],
    ["src/server/api/handlers/a.test.ts", "", "unit"],
    ["src/consensus/peer/a.test.ts", "", "unit"],
    ["test/reliability/sim/cluster/a.test.ts", "", "unit"],
    ["src/storage/mvcc/a.test.ts", "// Integration test: it runs tar.\n", "integration"],
    ["src/server/serve/a.test.ts", "", "integration"],
    ["test/clients/a.test.ts", "", "integration"],
  ] as const) {
    assert.equal(
      tierOf(file, () => text),
      tier,
      file,
    );
  }
});

/** Runs one file for each text in a shared process. */
function runShared(...texts: readonly string[]): { status: number | null; output: string } {
  const files = texts.map((text, i) => {
    const file = join(freshDir(), `file${i}.mjs`);
    writeFileSync(file, `import { after, beforeEach, mock, test } from "node:test"; ${text}`);
    return file;
  });
  const runner = JSON.stringify(import.meta.resolve("./shared-process.ts"));
  const script = `await (await import(${runner})).runFiles(${JSON.stringify(files)})`;
  const { status, stdout, stderr } = spawnSync(process.execPath, ["--input-type=module"], {
    input: script,
    env: {},
    encoding: "utf8",
    timeout: 120_000,
  });
  return { status, output: stdout + stderr };
}

test("a file's hooks, mocks and variables end before the next file is loaded", () => {
  const { status, output } = runShared(
    `await null; globalThis.calls = [];
     beforeEach(() => calls.push("each")); after(() => calls.push("after"));
     test("a", () => { process.env.LEFT = "1"; mock.method(Math, "abs", () => 7); });`,
    `calls.push("loaded");
     test("b", () => console.log("seen", calls.join(), process.env.LEFT, Math.abs(-1)));`,
  );
  assert.equal(status, 0, output);
  assert.match(output, /seen each,after,loaded undefined 1/);
});

test("a file that fails, cannot be loaded or ends the process fails the run by its name", () => {
  for (const text of ['test("a", () => { throw 1; });', "throw 1;", "process.exit(0);"]) {
    const { status, output } = runShared(text, 'test("b", () => {});');
    assert.equal(status, 1, text);
    assert.match(output, /(✖|during) \S*file0\.mjs/);
  }
});

test("a unit test that starts a program fails, also if it catches the error", () => {
  const { status, output } = runShared(
    `import ${JSON.stringify(import.meta.resolve("./no-programs.ts"))};
     import { spawnSync } from "node:child_process";
     test("a", () => { try { spawnSync("true"); } catch {} });`,
  );
  assert.equal(status, 1);
  assert.match(output, /file0\.mjs is a unit test, and may not start true/);
});

test("--name finds tests in all files that would share a process", () => {
  const folder = join(import.meta.dirname, "../../src/common/command-line");
  const files = ["go-text.test.ts", "view.test.ts"].map((name) => join(folder, name));
  const args = [join(import.meta.dirname, "main.ts"), ...files, "--name", "^booleans|^a table"];
  const options = { env: {}, encoding: "utf8", timeout: 120_000 } as const;
  assert.match(spawnSync(process.execPath, args, options).stdout, /✔ booleans.*✔ a table/s);
});

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

test("without the start-up snapshot, only a rollback loads quordctl's code for backups", () => {
  const dist = join(import.meta.dirname, "../dist");
  const line = [join(dist, "quordctl.cjs"), "rollback", "--help"];
  assert.match(String(execFileSync(process.execPath, line, { stdio: "pipe" })), /--from-backup/);
  assert.ok(!readFileSync(join(dist, "quordctl.main.cjs")).includes("quord-replay-"));
});

test("without the start-up snapshot, quordutl finds backup by any beginning of its name", () => {
  const loader = join(import.meta.dirname, "../dist/quordutl.cjs");
  for (const line of ["backup --help", "b --help", "help back", "__complete bac v"]) {
    const out = execFileSync(process.execPath, [loader, ...line.split(" ")], { stdio: "pipe" });
    assert.match(String(out), /verify/, line);
  }
});

test("a member and the tools do not load the library of regular expressions", () => {
  const has = (name: string): boolean =>
    readFileSync(join(import.meta.dirname, "../dist", name)).includes("error parsing regexp");
  const bundles = ["re2js.cjs", "quord.main.cjs", "quordctl.main.cjs", "snapshot/tools.cjs"];
  assert.deepEqual(bundles.filter(has), ["re2js.cjs"]);
});

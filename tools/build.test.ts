import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";

test("without the start-up snapshot, quordutl finds backup by any beginning of its name", () => {
  const loader = join(import.meta.dirname, "../dist/quordutl.cjs");
  for (const line of ["backup --help", "b --help", "help back", "__complete bac v"]) {
    const out = execFileSync(process.execPath, [loader, ...line.split(" ")], { stdio: "pipe" });
    assert.match(String(out), /verify/, line);
  }
});

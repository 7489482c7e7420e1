/**
 * `node trial.ts MUTANT FILE...` runs files of tests. MUTANT is JSON, or `null` for none. The
 * source is changed while it is loaded, and never on the disk.
 */
import { readFileSync } from "node:fs";
import { registerHooks, stripTypeScriptTypes } from "node:module";
import { pathToFileURL } from "node:url";
import { runFiles } from "../tests/shared-process.ts";
import type { Mutant } from "./mutants.ts";

function plant({ file, offset, find, replace }: Mutant): void {
  const text = readFileSync(file, "utf8");
  if (!text.startsWith(find, offset)) throw new Error(`${file} has changed during the run`);
  // A syntax error is thrown here, where it cannot count as the failure of a test.
  const source = stripTypeScriptTypes(
    text.slice(0, offset) + replace + text.slice(offset + find.length),
  );
  const { href } = pathToFileURL(file);
  registerHooks({
    load: (url, context, next) =>
      url === href ? { format: "module", source, shortCircuit: true } : next(url, context),
  });
}

// Below another test runner, this variable would replace the reporter.
delete process.env["NODE_TEST_CONTEXT"];
const [mutant, ...files] = process.argv.slice(2);
if (mutant !== "null") plant(JSON.parse(mutant!));
await import("../../test/lib/preload.ts");
console.log("trial: begun");
await runFiles(files);

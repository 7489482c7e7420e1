import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { QUORD_VERSION } from "../../src/common/command-line/version.ts";
import { freshDir } from "../../test/lib/processes.ts";
import { run, writeTree } from "../release/system.ts";
import { escapedName, installSpec } from "./npm-name.ts";
import { packNpm } from "./pack.ts";

const SCOPED = "@acme/quord";

test("a scoped name is escaped in URLs, and installed under the alias quord", () => {
  assert.deepEqual(["quord", SCOPED].map(escapedName), ["quord", "@acme%2fquord"]);
  assert.equal(installSpec("quord", "1.2.3"), "quord@1.2.3");
  assert.equal(installSpec(SCOPED, "1.2.3"), "quord@npm:@acme/quord@1.2.3");
});

test("a package with a scoped name installs with its commands and libraries", () => {
  const tarball = join(freshDir(), "scoped.tgz");
  packNpm(tarball, { name: SCOPED, source: "https://forge.test/acme/quord" });
  for (const [spec, folder] of [
    [tarball, SCOPED],
    [`quord@file:${tarball}`, "quord"],
  ] as const) {
    const cwd = writeTree({ "package.json": "{}" });
    run(["npm", "install", "--offline", "--no-audit", "--cache=cache", spec], { cwd });
    const manifest = readFileSync(join(cwd, "node_modules", folder, "package.json"), "utf8");
    assert.equal(JSON.parse(manifest).name, SCOPED);
    assert.ok(run(["node_modules/.bin/quord", "--version"], { cwd }).includes(QUORD_VERSION));
    const script = `typeof require("${folder}/client").connect`;
    assert.equal(run([process.execPath, "--print", script], { cwd }), "function\n");
  }
});

/**
 * `npm run suite -- old-node`: the tests of the SDK pass on the oldest Node.js that `quord/client`
 * supports, and on older ones the libraries name the version that they need.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { globSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { test } from "node:test";
import { build, type Plugin } from "esbuild";
import { builtins } from "../../../tools/library/build.ts";
import { FOR_CLIENT, FOR_PROGRAMS } from "../../../tools/oldest-node/settings.ts";
import { ROOT } from "../../lib/binaries.ts";
import { freshDir, run } from "../../lib/processes.ts";
import { runtimeProgram } from "../../lib/clients/runtimes.ts";

const [node18, node20] = [runtimeProgram("node18"), runtimeProgram("node20")];

/** All that a script prints. It runs in the checkout, where it finds the built libraries. */
function outputOf(node: string, script: string): string {
  const { stdout, stderr } = spawnSync(node, ["-e", script], { cwd: ROOT, encoding: "utf8" });
  return stdout + stderr;
}

for (const load of ["require", "import"]) {
  test(`${load} of a library on a Node.js that is too old names the version that it needs`, () => {
    const [client, testing] = [`${load}("quord/client")`, `${load}("quord/testing")`];
    assert.match(outputOf(node18, client), /^Error: quord\/client needs Node.js 20.16.* is 18\./m);
    assert.match(outputOf(node18, testing), /^Error: quord\/testing needs Node.js 20.16.* 18\./m);
  });
}

test("the libraries change no globals on Node.js 20", () => {
  const script = `const { parse } = JSON; require("quord/client"); require("quord/testing");
    console.log(Promise.withResolvers, Map.groupBy, parse === JSON.parse)`;
  assert.equal(outputOf(node20, script), "undefined undefined true\n");
});

/** The helpers of the tests find the checkout by their own paths, which a bundle would lose. */
const ownPaths: Plugin = {
  name: "own-paths",
  setup({ onLoad }) {
    onLoad({ filter: /\.ts$/ }, ({ path }) => ({
      loader: "ts",
      contents: readFileSync(path, "utf8")
        .replaceAll("import.meta.dirname", JSON.stringify(dirname(path)))
        .replaceAll("import.meta.filename", JSON.stringify(path)),
    }));
  },
};

test("the client does not rely on what only the members of these tests are given", async () => {
  // Each use must be an optional call, as in `rawJSON?.(text)`.
  assert.ok(!/rawJSON\(/i.test(readFileSync(join(ROOT, "dist/client.cjs"), "utf8")));
  const outfile = join(freshDir(), "policy.cjs");
  const contents = `import { readStoredPolicy } from "./src/wire/policy/index.ts";
    const stored = '{"version":1,"prefix":"a/","schema":{"maximum":9223372036854775807}}';
    console.log(readStoredPolicy(Buffer.from(stored)).policy.schema.maximum);`;
  const stdin = { contents, resolveDir: ROOT };
  await build({ ...FOR_CLIENT, stdin, outfile, bundle: true, platform: "node" });
  const { stdout, stderr } = await run(node20, [outfile]);
  assert.equal(Number(stdout), 2 ** 63, stderr);
});

// Node.js 20 cannot run TypeScript, so each file is bundled. Some tests contain members.
for (const file of globSync(join(ROOT, "src/client/sdk/**/*.test.ts"))) {
  test(`${basename(file)} passes on Node.js 20`, async () => {
    const outfile = join(freshDir(), "test.mjs");
    await build({
      ...FOR_PROGRAMS,
      entryPoints: [file],
      outfile,
      bundle: true,
      platform: "node",
      format: "esm",
      plugins: [builtins, ownPaths],
    });
    const args = ["--test-force-exit", "--test-reporter=tap", outfile];
    const { code, stdout, stderr } = await run(node20, args, { timeoutMs: 300_000 });
    assert.equal(code, 0, stdout + stderr);
    assert.match(stdout, /^# pass [1-9]/m);
  });
}

/**
 * Builds `quord/client` and `quord/testing` into dist/. The code of each is one CommonJS file, and
 * its ES module exports the same objects: a program that loads both has each error class once.
 */
import { writeFileSync } from "node:fs";
import { createRequire, isBuiltin } from "node:module";
import { join } from "node:path";
import { build, type Plugin } from "esbuild";
import { lazyIgnore } from "../bundle-options.ts";
import { IS_TOO_OLD, TARGET, tooOldText } from "../node-version.ts";
import { LIBRARIES, ROOT, writeTypes } from "./types.ts";

/**
 * With these references, a user's project needs neither Node's types nor a recent `lib` for
 * `await using` and `for await`.
 */
const HEAD = '/// <reference lib="es2020" />\n/// <reference lib="esnext.disposable" />';

/** Loads Node's modules without `require`, which a program that is bundled as an ES module lacks. */
export const builtins: Plugin = {
  name: "builtins",
  setup({ onResolve, onLoad }) {
    const namespace = "builtin";
    onResolve({ filter: /^\w/ }, ({ path }) => (isBuiltin(path) ? { path, namespace } : undefined));
    onLoad({ filter: /^/, namespace }, ({ path }) => ({
      contents: `module.exports = process.getBuiltinModule("${path}");`,
    }));
  },
};

const NO_MAIN_EXPORT =
  'The package "quord" has no main export. Import from "quord/client", or from "quord/testing" for a test server.';

export async function buildLibraries(): Promise<void> {
  const bundles = Object.entries(LIBRARIES).map(([name, module]) => bundle(name, module));
  await Promise.all([writeTypes(join(ROOT, "dist/types")), ...bundles]);
  for (const [name, module] of Object.entries(LIBRARIES)) {
    const names = Object.keys(createRequire(import.meta.url)(join(ROOT, `dist/${name}.cjs`)));
    write(`${name}.mjs`, [`export { ${names.join(", ")} } from "./${name}.cjs";`]);
    write(`${name}.d.mts`, [`export * from "./${name}.cjs";`]);
    write(`${name}.d.cts`, [HEAD, `export * from "./types/${module}/index.js";`]);
  }
  write("index.cjs", [
    `throw new Error(${JSON.stringify(NO_MAIN_EXPORT)});`,
    "// Node.js looks for the imported names before it runs this file.",
    `module.exports = { ...require("./client.cjs"), ...require("./testing.cjs") };`,
  ]);
}

/** The bundles keep their names and short lines, which appear in the errors of other programs. */
async function bundle(name: string, module: string): Promise<void> {
  const message = tooOldText(`quord/${name}`);
  await build({
    absWorkingDir: ROOT,
    entryPoints: [`./src/${module}/index.ts`],
    outfile: `dist/${name}.cjs`,
    // The directive counts only as the first statement.
    banner: { js: `"use strict";\nif (${IS_TOO_OLD})\n  throw new Error(${message});` },
    bundle: true,
    platform: "node",
    format: "cjs",
    target: TARGET,
    // An older Node.js must parse the whole file to reach the refusal in its first lines.
    supported: { using: false },
    define: { "import.meta.filename": "__filename", "import.meta.dirname": "__dirname" },
    inject: [join(import.meta.dirname, "globals.ts")],
    // The test server is the largest file of the package.
    ...(name === "testing" && { minifyWhitespace: true, lineLimit: 200 }),
    plugins: [builtins, lazyIgnore],
    logLevel: "warning",
  });
}

function write(name: string, lines: readonly string[]): void {
  writeFileSync(join(ROOT, "dist", name), `${lines.join("\n")}\n`);
}

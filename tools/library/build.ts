/**
 * Builds `quord/client` and `quord/testing` into dist/. The code of each is one CommonJS file, and
 * its ES module exports the same objects: a program that loads both has each error class once.
 */
import { writeFileSync } from "node:fs";
import { createRequire, isBuiltin } from "node:module";
import { join } from "node:path";
import { build, type Plugin } from "esbuild";
import { LIBRARIES, ROOT, writeTypes } from "./types.ts";

/**
 * With these references, a user's project needs neither Node's types nor a recent `lib` for
 * `await using` and `for await`.
 */
const HEAD = '/// <reference lib="es2020" />\n/// <reference lib="esnext.disposable" />';

/** Loads Node's modules without `require`, which a program that is bundled as an ES module lacks. */
const builtins: Plugin = {
  name: "builtins",
  setup({ onResolve, onLoad }) {
    const namespace = "builtin";
    onResolve({ filter: /^\w/ }, ({ path }) => (isBuiltin(path) ? { path, namespace } : undefined));
    onLoad({ filter: /^/, namespace }, ({ path }) => ({
      contents: `module.exports = process.getBuiltinModule("${path}");`,
    }));
  },
};

export async function buildLibraries(): Promise<void> {
  await Promise.all([writeTypes(join(ROOT, "dist/types")), bundle()]);
  for (const [name, module] of Object.entries(LIBRARIES)) {
    const names = Object.keys(createRequire(import.meta.url)(join(ROOT, `dist/${name}.cjs`)));
    write(`${name}.mjs`, [`export { ${names.join(", ")} } from "./${name}.cjs";`]);
    write(`${name}.d.mts`, [`export * from "./${name}.cjs";`]);
    write(`${name}.d.cts`, [HEAD, `export * from "./types/${module}/index.js";`]);
  }
}

/** The bundles are not minified: their lines appear in the stack traces of other programs. */
async function bundle(): Promise<void> {
  await build({
    absWorkingDir: ROOT,
    entryPoints: Object.entries(LIBRARIES).map(([out, module]) => ({
      in: `./src/${module}/index.ts`,
      out,
    })),
    outdir: "dist",
    outExtension: { ".js": ".cjs" },
    bundle: true,
    platform: "node",
    format: "cjs",
    target: "node22.18",
    define: { "import.meta.filename": "__filename", "import.meta.dirname": "__dirname" },
    inject: [join(import.meta.dirname, "globals.ts")],
    plugins: [builtins],
    logLevel: "warning",
  });
}

function write(name: string, lines: readonly string[]): void {
  writeFileSync(join(ROOT, "dist", name), `${lines.join("\n")}\n`);
}

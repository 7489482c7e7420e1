/** The public types of `quord/client` and `quord/testing`, as the compiler writes them. */
import { execFile } from "node:child_process";
import { cpSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { promisify } from "node:util";
import { withSlashes } from "../paths.ts";

export const ROOT = join(import.meta.dirname, "../..");

/** The module that implements each export of the package. */
export const LIBRARIES = { client: "client/sdk", testing: "server/embedded" } as const;

/**
 * Writes the declaration files that the entry points reach into `folder`, by their paths in `src/`.
 * Throws if they reach another module, whose types would become public and may need those of Node.
 */
export async function writeTypes(folder: string): Promise<void> {
  const all = realpathSync(mkdtempSync(join(tmpdir(), "quord-types-")));
  try {
    await tsc(all, "-p", import.meta.dirname, "--outDir", all);
    for (const module of Object.values(LIBRARIES)) {
      const listed = await tsc(
        all,
        "--ignoreConfig",
        "--noLib",
        "--listFilesOnly",
        `${module}/index.d.ts`,
      );
      for (const file of listed.trim().split(/\r?\n/)) {
        const path = withSlashes(relative(all, file));
        if (!path.startsWith(`${module}/`)) throw new Error(`the types of ${module} reach ${path}`);
        cpSync(file, join(folder, path));
      }
    }
    // A CommonJS project cannot import the declarations of ES modules.
    writeFileSync(join(folder, "package.json"), '{ "type": "commonjs" }\n');
  } finally {
    rmSync(all, { recursive: true });
  }
}

/** Runs the compiler, and resolves to its output. */
async function tsc(cwd: string, ...args: string[]): Promise<string> {
  const script = join(ROOT, "node_modules/typescript/bin/tsc");
  return (await promisify(execFile)(process.execPath, [script, ...args], { cwd })).stdout;
}

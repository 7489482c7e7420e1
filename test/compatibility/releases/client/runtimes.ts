/**
 * Bun and Deno for Linux, which npm installs from their makers' packages into the interop cache at
 * the first use. They are not in `package.json`, because only checks need their 250 MB.
 */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, renameSync } from "node:fs";
import { dirname, join } from "node:path";
import { interopBin } from "../../../lib/binaries.ts";
import { freshDir } from "../../../lib/processes.ts";

const PACKAGES = {
  bun: {
    name: `@oven/bun-linux-${process.arch.replace("arm64", "aarch64")}`,
    version: "1.5.0",
    file: "bin/bun",
  },
  deno: { name: `@deno/linux-${process.arch}-glibc`, version: "2.9.6", file: "deno" },
} as const;

/** The path of a runtime, in a folder without other programs. Throws if npm fails. */
export function runtimeProgram(runtime: keyof typeof PACKAGES): string {
  const { name, version, file } = PACKAGES[runtime];
  const path = join(interopBin(), "..", `${runtime}-${version}`, runtime);
  if (existsSync(path)) return path;
  mkdirSync(dirname(path), { recursive: true });
  const prefix = freshDir(dirname(path));
  const flags = [`--prefix=${prefix}`, "--ignore-scripts", "--no-audit"];
  execFileSync("npm", ["install", ...flags, `${name}@${version}`], {
    stdio: "pipe",
    timeout: 600_000,
  });
  renameSync(join(prefix, "node_modules", name, file), path);
  return path;
}

/** Finds out whether dist/ was built from the present sources, and builds it if it was not. */
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, globSync, lchownSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join, matchesGlob } from "node:path";
import { withSlashes } from "./paths.ts";
import { TEST_FILE } from "./test-files.ts";

const DIGEST_FILE = "dist/sources.sha256";
const INPUTS = ["{src,tools}/**/*", "bin/quord", "package*.json", "tsconfig.json"];
const CHECKING_TOOLS = /^tools\/(interop|mutants|runtime|suites|tests|tidy)\//;

const isNeverRead = (path: string): boolean =>
  path.endsWith(".md") || TEST_FILE.test(path) || CHECKING_TOOLS.test(path);

/** Whether the build may read this file. `path` starts at the root of the checkout. */
export function isBuildInput(path: string): boolean {
  return INPUTS.some((glob) => matchesGlob(path, glob)) && !isNeverRead(path);
}

/** A digest of the names and contents of all files that the build may read, after `filter`. */
export function digestOfSources(
  root: string,
  filter = (_path: string, content: Buffer): Buffer => content,
): string {
  const hash = createHash("sha256");
  for (const path of globSync(INPUTS, { cwd: root }).map(withSlashes).sort()) {
    if (isNeverRead(path) || !statSync(join(root, path)).isFile()) continue;
    const content = filter(path, readFileSync(join(root, path)));
    hash.update(`${path} ${content.length}\n`).update(content);
  }
  return hash.digest("hex");
}

/**
 * Records the digest that the sources had when the build began. A build calls this last, so that a
 * build that fails leaves no record.
 */
export function recordBuild(root: string, digest: string): void {
  writeFileSync(join(root, DIGEST_FILE), digest);
}

/** Gives what root has built to the owner of the checkout, whose next build must replace it. */
export function giveBuildToOwner(root: string): void {
  const { uid, gid } = statSync(root);
  if (process.getuid?.() !== 0 || uid === 0) return;
  try {
    for (const path of globSync(["dist/**", "bin/*"], { cwd: root }))
      lchownSync(join(root, path), uid, gid);
  } catch (error) {
    console.warn(`The build still belongs to root: ${(error as Error).message}`);
  }
}

export function isBuildStale(root: string): boolean {
  const file = join(root, DIGEST_FILE);
  return !existsSync(file) || readFileSync(file, "utf8") !== digestOfSources(root);
}

/** Ends the process if the build fails. The build has then printed why. */
export function buildIfStale(root: string): void {
  if (!isBuildStale(root)) return;
  console.error("The sources have changed, so dist/ is built first.");
  const build = join(root, "tools/build.ts");
  if (spawnSync(process.execPath, [build], { stdio: "inherit" }).status !== 0) process.exit(1);
}

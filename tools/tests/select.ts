/** Chooses files of tests. All paths start at the root of the checkout. */
import { execFileSync } from "node:child_process";
import { globSync } from "node:fs";
import { isBuildInput } from "../last-build.ts";
import { withSlashes } from "../paths.ts";
import type { Source } from "../tidy/sources.ts";

/** Test code that names the built programs or their folders. */
const USES_BUILD = /\b(server|ctl|utl)Program\(|["'/](bin|dist)["'/]/;

export function allTests(root: string): string[] {
  return globSync("{src,test,tools,bench}/**/*.test.ts", { cwd: root }).map(withSlashes).sort();
}

/** The files that are one of the paths, or lie in one of them. */
export function filesUnder(paths: readonly string[], files: readonly string[]): string[] {
  return files.filter((file) => paths.some((path) => `${file}/`.startsWith(`${path}/`)));
}

/** The files that differ from a commit, and those that git does not know yet. */
export function changedFiles(root: string, commit: string): string[] {
  const git = (...args: string[]) => execFileSync("git", args, { cwd: root, encoding: "utf8" });
  const changed = git("diff", "-z", "--name-only", "--no-renames", commit, "--");
  const added = git("ls-files", "-z", "--others", "--exclude-standard");
  return (changed + added).split("\0").filter((path) => path !== "");
}

/**
 * The tests that import a changed file, directly or not. A change of the product also reaches the
 * tests that run the build. Imports do not show who reads a file of data, so such a file reaches
 * all tests. Prose reaches only the tests of tools/, which check the manual.
 */
export function testsReachedBy(changed: readonly string[], sources: readonly Source[]): string[] {
  const isData = (path: string) => !/\.(tsx?|md)$/.test(path);
  if (changed.some((path) => isData(path) || path === "test/lib/preload.ts"))
    return testsIn(sources);
  const reached = new Set(changed);
  const isBuildChanged = changed.some(isBuildInput);
  const isProseChanged = changed.some((path) => path.endsWith(".md"));
  for (const source of sources) {
    const { path } = source;
    if (isBuildChanged && usesBuild(source)) reached.add(path);
    if (isProseChanged && /^tools\/.*\.test\.ts$/.test(path)) reached.add(path);
  }
  return testsImporting([...reached], sources);
}

/** The tests that need `dist/`. */
export function testsUsingBuild(sources: readonly Source[]): string[] {
  return testsImporting(
    sources.filter(usesBuild).map(({ path }) => path),
    sources,
  );
}

/** The tests that are one of the files, or import one, directly or not. */
export function testsImporting(files: readonly string[], sources: readonly Source[]): string[] {
  const reached = new Set(files);
  const importers = Map.groupBy(
    sources.flatMap(({ path, imports }) => imports.map((one) => ({ ...one, path }))),
    ({ target }) => target,
  );
  // The loop also visits the files that it adds.
  for (const file of reached) {
    for (const { path, isTypeOnly } of importers.get(file) ?? [])
      if (!isTypeOnly) reached.add(path);
  }
  return testsIn(sources).filter((test) => reached.has(test));
}

function testsIn(sources: readonly Source[]): string[] {
  return sources.map(({ path }) => path).filter((path) => path.endsWith(".test.ts"));
}

function usesBuild({ isTest, text }: Source): boolean {
  return isTest && USES_BUILD.test(text);
}

/** Finds the npm packages whose code is in the bundles. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Metafile } from "esbuild";

/** The file in which the build lists the bundled packages, as a path from the checkout's root. */
export const BUNDLED_FILE = "dist/bundled.json";

export interface BundledPackage {
  readonly name: string;
  readonly version: string;
  /** An SPDX expression. */
  readonly license: string;
}

/** Returns the packages of which esbuild has read a file, sorted by their folders. */
export function bundledPackages(root: string, metafiles: readonly Metafile[]): BundledPackage[] {
  const folders = metafiles.flatMap(({ inputs }) => Object.keys(inputs).flatMap(packageFolder));
  return [...new Set(folders)].toSorted().map((folder) => {
    const manifest = readFileSync(join(root, folder, "package.json"), "utf8");
    const { name, version, license } = JSON.parse(manifest);
    return { name, version, license };
  });
}

/** Returns the folder of the innermost package that contains the file, or no folder. */
function packageFolder(file: string): string[] {
  const parts = file.split("/");
  const start = parts.lastIndexOf("node_modules") + 1;
  if (start === 0) return [];
  return [parts.slice(0, start + (parts[start]!.startsWith("@") ? 2 : 1)).join("/")];
}

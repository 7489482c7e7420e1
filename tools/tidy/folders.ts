/**
 * Folders that are too full to take in at a glance, and entry points that do not introduce their
 * module.
 */
import { dirname } from "node:path";
import { at, type Source } from "./sources.ts";

const FILES_MAX = 25;

/** Tests do not count. A folder named `commands` is exempt, because it has one file per command. */
export function fullFolders(sources: readonly Source[]): string[] {
  const counted = sources.filter(({ path }) => !path.endsWith(".test.ts"));
  return [...Map.groupBy(counted, ({ path }) => dirname(path))]
    .filter(([folder, files]) => files.length > FILES_MAX && !folder.endsWith("/commands"))
    .map(([folder, files]) => `${folder}: ${files.length} source files side by side`);
}

export function checkEntryPoint(source: Source): string[] {
  const isEntryPoint = source.path === `${source.module?.path}/index.ts`;
  if (!isEntryPoint || source.text.startsWith("/**")) return [];
  return [at(source, 1, "the entry point does not say what its module is for")];
}

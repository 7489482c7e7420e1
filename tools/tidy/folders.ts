/** Folders that are too full to take in at a glance, and faces that do not introduce their room. */
import { dirname } from "node:path";
import { at, type Source } from "./sources.ts";

const FILES_MAX = 25;

/** Tests do not count, and a folder `commands` of a room is a list with one file for each. */
export function fullFolders(sources: readonly Source[]): string[] {
  const counted = sources.filter(({ path }) => !path.endsWith(".test.ts"));
  return [...Map.groupBy(counted, ({ path }) => dirname(path))]
    .filter(([folder, files]) => files.length > FILES_MAX && !folder.endsWith("/commands"))
    .map(([folder, files]) => `${folder}: ${files.length} source files side by side`);
}

export function checkFace(source: Source): string[] {
  const isFace = source.path === `${source.room?.path}/index.ts`;
  if (!isFace || source.text.startsWith("/**")) return [];
  return [at(source, 1, "the face does not say what its room is for")];
}

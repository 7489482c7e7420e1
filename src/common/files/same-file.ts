import { existsSync, statSync } from "node:fs";

/** Whether two paths are equal, or lead to one file by links or mounts. */
export function isSameFile(...paths: readonly [string, string]): boolean {
  if (!paths.every(existsSync)) return paths[0] === paths[1];
  const [a, b] = paths.map((path) => statSync(path, { bigint: true }));
  return a!.dev === b!.dev && a!.ino === b!.ino;
}

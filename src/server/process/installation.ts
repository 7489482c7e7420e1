/** Where quord's commands are: in a checkout, in a package of npm, or in a release. */
import { dirname, join, resolve } from "node:path";
import { isExecutable } from "../../common/command-line/index.ts";

/**
 * The absolute path at which `quord`, `quordctl` or `quordutl` is installed. The file is not
 * checked, and a user may have moved it away.
 */
export function commandPath(command: string): string {
  if (!isExecutable()) return join(import.meta.dirname, "..", "bin", command);
  return resolve(dirname(process.execPath), command);
}

/**
 * The arguments with which `process.execPath` runs this program again, before any flags: Node's
 * options and the script, or none for the single executable.
 */
export function serverArguments(): readonly string[] {
  if (isExecutable()) return [];
  // The file with which Node was started: the loader of the bundle, or a source.
  return [...process.execArgv, process.mainModule?.filename ?? process.argv[1]!];
}

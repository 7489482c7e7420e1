/** Where quord's commands are: in a checkout, in a package of npm, or in a release. */
import { dirname, join, resolve } from "node:path";
import { isExecutable } from "../../common/command-line/index.ts";

/** The absolute path of `quord`, `quordctl` or `quordutl`. A user may have moved the file away. */
export function commandPath(command: string): string {
  if (!isExecutable()) return join(import.meta.dirname, "..", "bin", command);
  return resolve(dirname(process.execPath), command);
}

/** The arguments that make `process.execPath` a server like this one. */
export function serverArguments(): readonly string[] {
  if (isExecutable()) return [];
  // The file with which Node was started: the loader of the bundle, or a source.
  return [...process.execArgv, process.mainModule?.filename ?? process.argv[1]!];
}

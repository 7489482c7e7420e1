/** How `export`, `import` and `run` map a prefix to the names in a file or an environment. */
import { folderPrefix } from "../../../client/core/index.ts";
import { quoteBytes } from "../../../common/base/index.ts";
import { argBytes, EXIT, Exit, stringsFlag } from "../../../common/command-line/index.ts";
import { KEY_FILE_FORMATS, KeyFileError } from "../../../wire/key-files/index.ts";
import type { KeyFileFormat } from "../../../wire/key-files/index.ts";
import { badArgs } from "../define.ts";

export const allowFlag = stringsFlag(
  "variables to set, such as PORT,DB_*; PATH, LD_PRELOAD and the like count only in full",
  ["*"],
);

export function folderOf(prefix: string): Uint8Array {
  return argBytes(folderPrefix(prefix));
}

/** The words before an error about one of the folder's keys. */
export const below = (folder: Uint8Array): string => `below ${quoteBytes(folder)},`;

/** Reads `--format`. Throws `Exit`. */
export function formatOf(flag: string): KeyFileFormat {
  const format = KEY_FILE_FORMATS.find((one) => one === flag);
  return format ?? badArgs("--format must be json, yaml or env");
}

/** Turns a `KeyFileError` into an `Exit` whose message begins with `where`. */
export function orInvalid<T>(where: string, work: () => T): T {
  try {
    return work();
  } catch (error) {
    if (!(error instanceof KeyFileError)) throw error;
    throw new Exit(EXIT.invalidInput, `${where} ${error.message}`);
  }
}

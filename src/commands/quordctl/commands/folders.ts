/** What the commands on a folder of keys share, such as `export`, `import` and `run`. */
import { folderPrefix } from "../../../client/core/index.ts";
import { bytesToAnyText, quoteBytes } from "../../../common/base/index.ts";
import { argBytes, boolFlag, EXIT, Exit, stringsFlag } from "../../../common/command-line/index.ts";
import { hasOwnSpelling, KeyFileError, variableName } from "../../../wire/key-files/index.ts";
import type { Naming, Variable } from "../../../wire/key-files/index.ts";
import { PropertyError } from "../../../wire/properties/index.ts";
import type { Ctl } from "../ctl.ts";

export const allowFlag = stringsFlag(
  "variables to set, such as PORT,DB_*; PATH, LD_PRELOAD and the like count only in full",
  ["*"],
);

export const keepCaseFlag = boolFlag("keep the case of keys in the names of variables");

/** A warning lists at most this many names. */
const NAMES_SHOWN_MAX = 10;

/**
 * The keys whose variable name may surprise the user. By default these are the keys with both
 * upper-case and lower-case letters: somebody has chosen that spelling, and the variable loses it.
 * A key such as `db/port` is not listed, because it is the usual way to write `DB_PORT`. With
 * `keepsCase`, only the keys with a dot or a dash are listed.
 */
export function respelledKeys(variables: readonly Variable[], { keepsCase }: Naming): string[] {
  const keys = variables.map(({ entry }) => bytesToAnyText(entry.name));
  return keys.filter((key) =>
    keepsCase ? /[.-]/.test(key) : /[A-Z]/.test(key) && /[a-z]/.test(key),
  );
}

/**
 * Prints one warning about the names whose variables are spelled differently, if there are any.
 * `names` must be ASCII. A name such as `TF_VAR_region` is not listed, because it is set as well.
 */
export function warnOfNewNames(ctl: Ctl, names: readonly string[], naming: Naming = {}): void {
  const changed = names.filter(
    (name) => variableName(name, naming) !== name && !hasOwnSpelling(name),
  );
  if (changed.length === 0) return;
  const shown = changed
    .slice(0, NAMES_SHOWN_MAX)
    .map((name) => `${name} becomes ${variableName(name, naming)}`);
  if (changed.length > shown.length) shown.push(`and ${changed.length - shown.length} more change`);
  const advice = naming.keepsCase ? "" : "; run and export keep the case with --keep-case";
  ctl.err(`quordctl: as a variable, ${shown.join(", ")}${advice}\n`);
}

export function folderOf(prefix: string): Uint8Array {
  return argBytes(folderPrefix(prefix));
}

/** The beginning of an error message about one of the folder's keys. */
export const below = (folder: Uint8Array): string => `below ${quoteBytes(folder)},`;

/** Turns an error of a file or a key into an `Exit`, with `where` before it. */
export function orInvalid<T>(where: string, work: () => T): T {
  try {
    return work();
  } catch (error) {
    if (!(error instanceof KeyFileError || error instanceof PropertyError)) throw error;
    throw new Exit(EXIT.invalidInput, `${where} ${error.message}`);
  }
}

const LINES_PER_WRITE = 100;

/** Prints no faster than the reader of the output reads. */
export async function printLines(ctl: Ctl, lines: readonly string[]): Promise<void> {
  for (let at = 0; at < lines.length; at += LINES_PER_WRITE) {
    ctl.out(`${lines.slice(at, at + LINES_PER_WRITE).join("\n")}\n`);
    await ctl.io.stdout.flushed?.();
  }
}

import { readFileSync } from "node:fs";
import { basename, extname } from "node:path";
import { readableText } from "../../../common/base/index.ts";
import {
  boolFlag,
  EXIT,
  Exit,
  offering,
  readAll,
  required,
  stringFlag,
  uintFlag,
} from "../../../common/command-line/index.ts";
import {
  type Entry,
  foreignFormatProblem,
  formatOfName,
  KEY_FILE_FORMATS,
  readKeyFile,
  variableNamesIn,
} from "../../../wire/key-files/index.ts";
import { countsOf, type Plan, pairsBelow, planImport } from "../../../client/transfer/index.ts";
import { changeView } from "../../changes/index.ts";
import type { Ctl } from "../ctl.ts";
import { badArgs, define } from "../define.ts";
import { folderOf, formatOf, orInvalid, warnOfNewNames } from "./folders.ts";
import { commit, preview } from "./import-txn.ts";
import { reader } from "./stored-keys.ts";

const ATTEMPTS_MAX = 10;

export const importKeys = define({
  use: "import [options] --prefix <prefix> <file>",
  long: `
Stores the values of a file below <prefix>; - is standard input. Maps nest with
slashes, a list is one value in JSON, and 1.10, 007 and no stay as typed.

All changes are one transaction, so programs see all of them or none. Only keys
that differ are written, and they keep their leases.`,
  example: `
echo 'db: {host: db1, port: 5432}' > shop.yaml
quordctl import shop.yaml --prefix shop/
quordctl import shop.yaml --prefix shop/ --prune --dry-run
quordctl export shop/ | quordctl import - --prefix staging/shop/`,
  flags: {
    prefix: required(stringFlag("the prefix for each name in the file; '' is none")),
    format: offering(KEY_FILE_FORMATS, stringFlag("json, yaml or env, if the name does not tell")),
    document: uintFlag("which document of a YAML file with several, from 1 on"),
    "dry-run": boolFlag("show the differences, and fail if they would be refused"),
    prune: boolFlag("delete the other keys below <prefix>, except those with a lease"),
    force: boolFlag("let --prune go on with a file without keys, or the prefix '' or /"),
  },
  run: async ({ args, context: ctl }, flags) => {
    if (args.length !== 1) badArgs("import command needs one file, or - for standard input");
    ctl.requireFormat("simple", "json");
    const folder = folderOf(flags.prefix);
    const entries = await readEntries(ctl, args[0]!, flags);
    if (flags.prune && !flags.force) refuseWiping(flags.prefix, entries);
    const pairs = pairsBelow(folder, entries);
    if (pairs[0]?.key.length === 0) throw new Exit(EXIT.invalidInput, 'the name "" needs a prefix');
    const client = await ctl.connect(undefined, { isQuiet: true });
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const plan = await planImport(reader(ctl, client), pairs, flags.prune ? folder : undefined);
      if (flags["dry-run"]) {
        await show(ctl, plan, "Dry run", { keysOnly: false });
        return preview(ctl, client, plan);
      }
      if (plan.changes.length === 0) return show(ctl, plan, "Nothing to do", { keysOnly: true });
      const revision = await commit(ctl, client, plan);
      if (revision !== undefined)
        return show(ctl, plan, `Revision ${revision}`, { keysOnly: true });
    }
    const why = `others changed keys below the prefix during each of ${ATTEMPTS_MAX} attempts`;
    throw new Exit(EXIT.error, `nothing was imported: ${why}`);
  },
});

/** Throws `Exit`, or the error of a file that cannot be read. */
async function readEntries(
  ctl: Ctl,
  file: string,
  { format: flag, document }: { format: string; document: number },
): Promise<Entry[]> {
  const name = file === "-" ? "standard input" : readableText(file);
  const format = flag === "" ? formatOfName(basename(file)) : formatOf(flag);
  // An unknown extension is refused: TOML or Java properties would be misread as .env.
  if (format === undefined && extname(file) !== "")
    badArgs(
      foreignFormatProblem(file) ??
        `the name ${name} shows no format: if it is json, yaml or env, add --format`,
    );
  const bytes = file === "-" ? await readAll(ctl.io) : readFileSync(file);
  const warn = (warning: string): void => ctl.err(`Warning: ${name}, ${warning}\n`);
  const entries = orInvalid(`${name},`, () => readKeyFile(bytes, format, document, warn));
  warnOfNewNames(ctl, variableNamesIn(bytes, format));
  return entries;
}

/**
 * Refuses a `--prune` that looks like an accident: an empty prefix from an unset shell variable, or
 * an empty file from a failed command.
 */
function refuseWiping(prefix: string, entries: readonly Entry[]): void {
  const advice = "add --force if that is meant";
  if (entries.length === 0)
    badArgs(`the file has no keys, so --prune would delete all below the prefix: ${advice}`);
  if (/^\/*$/.test(prefix))
    badArgs(`with the prefix "${prefix}", --prune deletes keys of the whole store: ${advice}`);
}

async function show(
  ctl: Ctl,
  plan: Plan,
  title: string,
  { keysOnly }: { keysOnly: boolean },
): Promise<void> {
  for (const change of plan.changes) {
    ctl.show(changeView(change, { hex: ctl.flags.hex, keysOnly }));
    await ctl.io.stdout.flushed?.();
  }
  const sums = Object.entries(countsOf(plan)).map(([kind, count]) => `${count} ${kind}`);
  if (plan.leased > 0) sums.push(`${plan.leased} kept for a lease`);
  if (ctl.format === "simple") ctl.err(`${title}: ${sums.join(", ")}\n`);
}

import {
  boolFlag,
  EXIT,
  Exit,
  offering,
  required,
  stringFlag,
  uintFlag,
} from "../../../common/command-line/index.ts";
import type { Entry } from "../../../wire/key-files/index.ts";
import { countsOf, type Plan, pairsBelow, planImport } from "../../../client/transfer/index.ts";
import { changeView } from "../../changes/index.ts";
import type { Ctl } from "../ctl.ts";
import { badArgs, define } from "../define.ts";
import { folderOf } from "./folders.ts";
import { FORMAT_NAMES, IMPORT_FORMATS, readEntries } from "./import-file.ts";
import { commit, preview } from "./import-txn.ts";
import { reader } from "./stored-keys.ts";

const ATTEMPTS_MAX = 10;

export const importKeys = define({
  use: "import [options] --prefix <prefix> <file>",
  long: `
Stores the values of a file below <prefix>; - is standard input. Maps nest with
slashes, a list is one value in JSON, and 1.10, 007 and no stay as typed.

The file is JSON, YAML, .env, .properties, TOML or INI, or a dump from
"etcdctl get -w json" or "consul kv export". A dump has whole keys, so
--prefix '' stores them where they were.

All changes are one transaction, so programs see all of them or none. Only keys
that differ are written, and they keep their leases.`,
  example: `
echo 'db: {host: db1, port: 5432}' > shop.yaml
quordctl import shop.yaml --prefix shop/
quordctl import shop.yaml --prefix shop/ --prune --dry-run
quordctl export shop/ | quordctl import - --prefix staging/shop/`,
  flags: {
    prefix: required(stringFlag("the prefix for each name in the file; '' is none")),
    "strip-prefix": stringFlag("first remove this prefix from each name in the file"),
    format: offering(IMPORT_FORMATS, stringFlag(FORMAT_NAMES)),
    document: uintFlag("which document of a YAML file with several, from 1 on"),
    "dry-run": boolFlag("show the differences, and fail if they would be refused"),
    prune: boolFlag("delete the other keys below <prefix>, except those with a lease"),
    force: boolFlag("let --prune go on with a file without keys, or the prefix '' or /"),
    incomplete: boolFlag("accept a dump that lacks some keys, or all values"),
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

import { bytesToAnyText } from "../../../common/base/index.ts";
import { EXIT, Exit, shellWord } from "../../../common/command-line/index.ts";
import type { Entry } from "../../../wire/key-files/index.ts";
import { refusalOfImport } from "../../../wire/properties/index.ts";
import type { Client } from "../../../client/core/index.ts";
import {
  countsOf,
  findOverlaps,
  type ImportQuery,
  intoStoredKeys,
  planQuery,
} from "../../../client/transfer/index.ts";
import type { Ctl } from "../ctl.ts";
import { badArgs, define } from "../define.ts";
import { hidesValues } from "../plan-values.ts";
import { folderOf } from "./folders.ts";
import { readEntries } from "./import-file.ts";
import { IMPORT_FLAGS, type ImportFlags, prunesWholeStore } from "./import-flags.ts";
import { show } from "./import-output.ts";
import { importInParts } from "./import-parts.ts";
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
that differ are written, and a key that has a lease is refused. A file that is
too large for one transaction needs --in-parts.

If the keys would mean something else than the file, as when ordered rules
change places, the command stores nothing, and names the places.`,
  example: `
echo 'db: {host: db1, port: 5432}' > shop.yaml
quordctl import shop.yaml --prefix shop/
quordctl import shop.yaml --prefix shop/ --prune --dry-run
quordctl export shop/ | quordctl import - --prefix staging/shop/`,
  flags: IMPORT_FLAGS,
  run: async ({ args, context: ctl }, flags) => {
    if (args.length !== 1) badArgs("import command needs one file, or - for standard input");
    ctl.requireFormat("simple", "json");
    const folder = folderOf(flags.prefix);
    const { entries, hasProperties, dump } = await readEntries(ctl, args[0]!, flags);
    if (flags.prune) refuseWiping(flags, entries);
    if (folder.length === 0 && entries[0]?.name.length === 0)
      throw new Exit(EXIT.invalidInput, 'the name "" needs a prefix');
    const client = await ctl.connect(undefined, { isQuiet: true });
    const asInFile = { folder, entries, prunes: flags.prune, isDump: dump !== undefined };
    const query = hasProperties ? await intoStoredKeys(reader(ctl, client), asInFile) : asInFile;
    const overlaps = flags.force ? [] : await findOverlaps(reader(ctl, client), query);
    if (overlaps.length > 0) throw new Exit(EXIT.invalidInput, refusalOfImport(overlaps));
    const store = flags["in-parts"] ? importInParts : importAtOnce;
    const isDryRun = flags["dry-run"];
    // A real import lists only names, even at a terminal, unless the flag says otherwise.
    const keysOnly = isDryRun || ctl.given("keys-only") ? hidesValues(ctl, flags) : true;
    await store(ctl, client, query, { isDryRun, keysOnly });
  },
});

async function importAtOnce(
  ctl: Ctl,
  client: Client,
  query: ImportQuery,
  { isDryRun, keysOnly }: { isDryRun: boolean; keysOnly: boolean },
): Promise<void> {
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const plan = await planQuery(reader(ctl, client), query);
    const report = { ...plan, counts: countsOf(plan) };
    if (isDryRun) {
      await show(ctl, report, "Dry run", { keysOnly });
      return preview(ctl, client, plan);
    }
    if (plan.changes.length === 0) return show(ctl, report, "Nothing to do", { keysOnly });
    const revision = await commit(ctl, client, plan);
    if (revision !== undefined) return show(ctl, report, `Revision ${revision}`, { keysOnly });
  }
  const why = `others changed keys below the prefix during each of ${ATTEMPTS_MAX} attempts`;
  throw new Exit(EXIT.error, `nothing was imported: ${why}`);
}

/**
 * Refuses a `--prune` that looks like an accident: an empty prefix from an unset shell variable, or
 * a file without keys from a failed command. No flag accepts the second, because a pipeline may
 * have `--force` for another reason.
 */
function refuseWiping(flags: ImportFlags, entries: readonly Entry[]): void {
  if (entries.length === 0) {
    const folder = shellWord(bytesToAnyText(folderOf(flags.prefix)));
    badArgs(
      "the file has no keys, so --prune would delete all below the prefix. Nothing was deleted. " +
        `If that is meant, write: quordctl del ${folder} --prefix`,
    );
  }
  if (prunesWholeStore(flags) && !flags.force)
    badArgs(
      `with the prefix "${flags.prefix}", --prune deletes keys of the whole store: ` +
        "add --force if that is meant",
    );
}

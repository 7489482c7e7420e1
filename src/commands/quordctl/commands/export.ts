import {
  bytesToKey,
  equalBytes,
  executableFileOf,
  isFileRecord,
  quoteBytes,
} from "../../../common/base/index.ts";
import {
  argBytes,
  boolFlag,
  EXIT,
  Exit,
  offering,
  stringFlag,
  uintFlag,
} from "../../../common/command-line/index.ts";
import { KEY_FILE_FORMATS, variablesOf, writeKeyFile } from "../../../wire/key-files/index.ts";
import { writeProperties } from "../../../wire/properties/index.ts";
import { fail } from "../../../wire/proto/index.ts";
import { prefixRange, type Read } from "../../../client/core/index.ts";
import { entriesOf, list } from "../../../client/transfer/index.ts";
import { badArgs, define } from "../define.ts";
import {
  allowFlag,
  below,
  folderOf,
  keepCaseFlag,
  orInvalid,
  printLines,
  respelledKeys,
  warnOfNewNames,
} from "./folders.ts";
import { reader } from "./stored-keys.ts";

const FORMATS = [...KEY_FILE_FORMATS, "properties"] as const;
const FORMAT_NAMES = "json, yaml, env or properties";

export const exportKeys = define({
  use: "export [options] <prefix>",
  long: `
Prints the keys below <prefix>, all of one revision, as a file that "import"
turns into the same keys and bytes. Slashes nest: below shop/, the key
shop/db/port is {"db": {"port": ...}} in JSON, and DB_PORT in .env.

YAML holds any keys. If another format cannot hold one, the command names it
and prints nothing.

The format properties is for Spring and other Java programs. It has names such
as db.port and hosts[0], which "import" keeps as they are. So to edit keys,
export them as YAML.`,
  example: `
quordctl put shop/db/port 5432
quordctl export shop/ > shop.json
quordctl export shop/ --format env`,
  flags: {
    format: offering(FORMATS, stringFlag(FORMAT_NAMES, "json")),
    rev: uintFlag("the revision to read; 0 is the latest"),
    "skip-leased": boolFlag("leave out keys that have a lease: copies would never expire", true),
    allow: allowFlag,
    "keep-case": keepCaseFlag,
  },
  run: async ({ args, context: ctl }, flags) => {
    if (args.length !== 1) badArgs("export command needs one prefix; '' means all keys");
    const format =
      FORMATS.find((one) => one === flags.format) ?? badArgs(`--format must be ${FORMAT_NAMES}`);
    if (format !== "env" && flags.allow !== allowFlag.fallback)
      badArgs("--allow is only for --format=env");
    if (format !== "env" && flags["keep-case"]) badArgs("--keep-case is only for --format=env");
    const naming = { allowed: flags.allow, keepsCase: flags["keep-case"] };
    ctl.requireFormat("simple", ...(format === "json" ? [format] : []));
    ctl.isOutputData = true;
    const read = reader(ctl, await ctl.connect(undefined, { isQuiet: true }));
    const folder = folderOf(args[0]!);
    const { revision, pairs: stored } = await list(read, prefixRange(folder), flags.rev);
    const all = stored.filter(({ key }) => !isFileRecord(key));
    const pairs = all.filter(({ lease }) => lease === 0n || !flags["skip-leased"]);
    await refuseKeyOutside(read, { key: argBytes(args[0]!), folder, revision });
    const entries = entriesOf(folder, pairs);
    const write = (): string[] =>
      format === "properties" ? writeProperties(entries) : writeKeyFile(entries, format, naming);
    await printLines(ctl, orInvalid(below(folder), write));
    if (format === "env")
      warnOfNewNames(ctl, respelledKeys(variablesOf(entries, naming), naming), naming);
    if (all.length === 0) ctl.err(`No key begins with ${quoteBytes(folder)}.\n`);
    const leased = all.length - pairs.length;
    if (leased > 0) ctl.err(`Keys that are left out, because they have a lease: ${leased}\n`);
    const bits = stored.filter(({ key }) => executableFileOf(bytesToKey(key))).length;
    if (bits > 0) ctl.err(`Executable bits that are left out, and that a dump has: ${bits}\n`);
  },
});

/**
 * `export shop` exports the folder `shop/`, whose file cannot hold the key `shop` itself. If that
 * key has a value, the export is refused instead of silently leaving it out. If it is empty, it
 * only marks the folder.
 */
async function refuseKeyOutside(
  read: Read,
  { key, folder, revision }: { key: Uint8Array; folder: Uint8Array; revision: number },
): Promise<void> {
  if (equalBytes(key, folder)) return;
  // A user who may read the folder but not this key cannot have meant the key, so the export goes
  // on after "permission denied".
  const answer = await read({ key, revision }).catch((error: Exit) => {
    if (error.message !== fail("permissionDenied").message) throw error;
  });
  if (!answer?.kvs[0]?.value.length) return;
  const advice = `export ${quoteBytes(folder)} to leave it out, or a shorter prefix`;
  throw new Exit(EXIT.invalidInput, `the key ${quoteBytes(key)} is the prefix itself: ${advice}`);
}

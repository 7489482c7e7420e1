/** Reads the file of `import`, and refuses what would change other keys than the user expects. */
import { createReadStream } from "node:fs";
import { basename } from "node:path";
import {
  concatBytes,
  equalBytes,
  formatBytes,
  quoteBytes,
  readableText,
  textToBytes,
} from "../../../common/base/index.ts";
import { EXIT, Exit, shellWord } from "../../../common/command-line/index.ts";
import {
  type Dump,
  KeyFileError,
  likenessToDump,
  type Warn,
} from "../../../wire/key-files/index.ts";
import { refusalOfImport } from "../../../wire/properties/index.ts";
import type { SettingsFile } from "../../../wire/settings-files/index.ts";
import type { Ctl } from "../ctl.ts";
import { badArgs } from "../define.ts";
import { folderOf, warnOfNewNames } from "./folders.ts";
import { type ImportFlags, optionsOf, prunesWholeStore } from "./import-flags.ts";

/** With `--in-parts`, a larger file is refused. An import takes 9 to 18 times a dump's size. */
const PARTS_FILE_BYTES_MAX = 64_000_000;
/** Any larger file is refused, because its text would not fit into a string of V8. */
const FILE_BYTES_MAX = 2 ** 29 - 24;
const NO_PRUNE_OF_ALL =
  "Nothing was imported. With this prefix, --prune would also delete keys of the whole store. " +
  "To store the keys anyway, add --force, and name a --prefix or leave out --prune.";
const BLANKS = textToBytes(" \t\r\n");

/**
 * The entries to store below the prefix, in byte order; the file `-` is standard input. Throws
 * `Exit`, or the error of a file that cannot be read.
 */
export async function readEntries(
  ctl: Ctl,
  file: string,
  flags: ImportFlags,
): Promise<SettingsFile> {
  const stripped = folderOf(flags["strip-prefix"]);
  const settings = await settingsIn(ctl, file, flags);
  if (stripped.length === 0) return settings;
  const entries = settings.entries.flatMap(({ name, value }) => {
    if (!isBelow(stripped, name))
      refuse(
        `the key ${quoteBytes(name)} does not begin with --strip-prefix ${quoteBytes(stripped)}`,
      );
    // Consul's dump has an empty key for the folder itself, which would be left without a name.
    const isFolder = name.length === stripped.length && value.length === 0;
    if (isFolder && flags.prefix === "") return [];
    return { name: name.subarray(stripped.length), value };
  });
  return { ...settings, entries };
}

async function settingsIn(ctl: Ctl, file: string, flags: ImportFlags): Promise<SettingsFile> {
  const settings = await import("../../../wire/settings-files/index.ts");
  const options = { ...optionsOf(flags), name: basename(file) };
  const name = file === "-" ? "standard input" : readableText(file);
  const warn = (warning: string): void => ctl.err(`Warning: ${name}, ${warning}\n`);
  try {
    const input = file === "-" ? ctl.io.stdin : createReadStream(file);
    const bytes = await readBounded(input, flags, settings.refuseBinary);
    // No flag accepts this, so that a pipeline with --force does not prune all after a failure.
    if (bytes.every((byte) => BLANKS.includes(byte)))
      refuse(
        `nothing was imported: ${name} is empty; check the command that should have written it`,
      );
    // Such a file still fits into one transaction if few of its keys differ.
    if (bytes.length > PARTS_FILE_BYTES_MAX)
      warn(`for an import in parts, ${overLimit(PARTS_FILE_BYTES_MAX)}`);
    if (flags.format === "json" || flags.format === "yaml") checkDumpAsSettings(bytes, flags, warn);
    const parsed = settings.readSettingsFile(bytes, options, warn);
    warnOfNewNames(ctl, parsed.variables ?? []);
    if (parsed.dump) checkDump(ctl, parsed.dump, flags, warn);
    return parsed;
  } catch (error) {
    if (error instanceof settings.OptionError) badArgs(error.message);
    if (error instanceof settings.DifferenceError && prunesWholeStore(flags))
      refuse(`${name}, ${[...error.differences, NO_PRUNE_OF_ALL].join("\n")}`);
    if (error instanceof KeyFileError) refuse(`${name}, ${error.message}`);
    throw error;
  }
}

/**
 * Stops reading with `KeyFileError` at the limit of a file's size. `checkStart` sees the first
 * chunk, so that a large snapshot is refused for what it is, and not for its size.
 */
async function readBounded(
  input: NodeJS.ReadableStream,
  flags: ImportFlags,
  checkStart: (chunk: Uint8Array) => void,
): Promise<Uint8Array> {
  const bytesMax = flags["in-parts"] ? PARTS_FILE_BYTES_MAX : FILE_BYTES_MAX;
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const piece of input) {
    const chunk = typeof piece === "string" ? Buffer.from(piece) : piece;
    if (bytes === 0) checkStart(chunk);
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes > bytesMax) throw new KeyFileError(overLimit(bytesMax));
  }
  return concatBytes(chunks);
}

function overLimit(bytesMax: number): string {
  return (
    `the file is over the limit of ${formatBytes(bytesMax)}: dump and import one prefix ` +
    'at a time, or copy from etcd with "quordctl make-mirror"'
  );
}

function checkDump(ctl: Ctl, dump: Dump, flags: ImportFlags, warn: Warn): void {
  if (dump.entries.length === 0 && !dump.lacksKeys) warn("the dump has no keys");
  refuseIncomplete(dump, flags);
  if (!ctl.given("strip-prefix")) refuseUnclearPrefix(dump, flags);
  else if (flags["strip-prefix"] === "") refusePruningOriginals(dump, flags);
}

/** The flag decides, but `--format json` is an easy mistake to make after `get -w json`. */
function checkDumpAsSettings(
  bytes: Uint8Array,
  { format, prune, force }: ImportFlags,
  warn: Warn,
): void {
  const likeness = likenessToDump(bytes);
  if (!likeness?.isCertain) return;
  const problem = `--format ${format} does not decode this dump`;
  const advice = `use --format ${likeness.format} to store its keys`;
  if (prune) refuse(`${problem}, so --prune would delete the real keys: ${advice}`);
  if (!force) refuse(refusalOfImport([`${problem}: ${advice}`]));
  warn(`${problem}: ${advice}`);
}

function refuseIncomplete({ lacksKeys, lacksValues }: Dump, flags: ImportFlags): void {
  const lacking = "the dump lacks some keys of its range, as after --limit";
  if (lacksKeys && flags.prune) refuse(`${lacking}, so --prune would delete those`);
  if (flags.incomplete) return;
  if (lacksValues)
    refuse("the dump has no values, as after --keys-only: add --incomplete to store empty ones");
  if (lacksKeys) refuse(`${lacking}: add --incomplete to store the others`);
}

/**
 * Unlike an export, a dump of `shop/` has that prefix in its keys. `--prefix shop/` would store
 * them below `shop/shop/`, and `--prune` would then delete the real ones.
 */
function refuseUnclearPrefix({ entries }: Dump, { prefix, prune }: ImportFlags): void {
  if (prefix === "") return;
  const folder = folderOf(prefix);
  const doubled = entries.find(({ name }) => isBelow(folder, name));
  const example = doubled ?? (prune ? entries[0] : undefined);
  if (example === undefined) return;
  const stored = quoteBytes(concatBytes([folder, example.name]));
  const advice = doubled ? `${shellWord(prefix)} to keep the names` : "with the prefix to replace";
  badArgs(
    `a dump has whole keys, so ${quoteBytes(example.name)} would become ${stored}: ` +
      `add --strip-prefix ${advice}, or --strip-prefix= if that is meant`,
  );
}

/** An empty `--strip-prefix` may come from an unset shell variable. */
function refusePruningOriginals({ entries }: Dump, { prefix, prune, force }: ImportFlags): void {
  if (prefix === "" || !prune || force) return;
  const folder = folderOf(prefix);
  const doubled = entries.find(({ name }) => isBelow(folder, name));
  if (doubled === undefined) return;
  badArgs(
    `--strip-prefix is empty, so ${quoteBytes(doubled.name)} would get its prefix twice, ` +
      "and --prune would delete the original: add --force if that is meant",
  );
}

function isBelow(folder: Uint8Array, key: Uint8Array): boolean {
  return equalBytes(key.subarray(0, folder.length), folder);
}

function refuse(problem: string): never {
  throw new Exit(EXIT.invalidInput, problem);
}

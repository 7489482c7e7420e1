/** Reads the file of `import`, and refuses what would change other keys than the user expects. */
import { readFileSync } from "node:fs";
import { basename, extname } from "node:path";
import {
  bytesToText,
  concatBytes,
  equalBytes,
  quoteBytes,
  readableText,
} from "../../../common/base/index.ts";
import { EXIT, Exit, readAll, shellWord } from "../../../common/command-line/index.ts";
import {
  DUMP_COMMANDS,
  type Dump,
  type Entry,
  foreignFormatProblem,
  formatOfName,
  KEY_FILE_FORMATS,
  likenessToDump,
  readDump,
  readKeyFile,
  variableNamesIn,
  type Warn,
} from "../../../wire/key-files/index.ts";
import type { Ctl } from "../ctl.ts";
import { badArgs } from "../define.ts";
import { folderOf, orInvalid, warnOfNewNames } from "./folders.ts";

const SETTINGS_FORMATS = ["properties", "toml", "ini"] as const;
export const IMPORT_FORMATS = [...KEY_FILE_FORMATS, ...SETTINGS_FORMATS, "etcd", "consul"] as const;
export const FORMAT_NAMES = "json, yaml, env, properties, toml, ini, etcd or consul";
type Format = (typeof IMPORT_FORMATS)[number];

export interface FileFlags {
  readonly prefix: string;
  readonly "strip-prefix": string;
  readonly format: string;
  readonly document: number;
  readonly prune: boolean;
  readonly force: boolean;
  readonly incomplete: boolean;
}

/**
 * The entries to store below the prefix, in byte order; the file `-` is standard input. Throws
 * `Exit`, or the error of a file that cannot be read.
 */
export async function readEntries(ctl: Ctl, file: string, flags: FileFlags): Promise<Entry[]> {
  const stripped = folderOf(flags["strip-prefix"]);
  return (await entriesIn(ctl, file, flags)).flatMap(({ name, value }) => {
    if (!isBelow(stripped, name))
      refuse(
        `the key ${quoteBytes(name)} does not begin with --strip-prefix ${quoteBytes(stripped)}`,
      );
    // Consul's dump has an empty key for the folder itself, which would be left without a name.
    const isFolder = name.length > 0 && name.length === stripped.length && value.length === 0;
    if (isFolder && flags.prefix === "") return [];
    return { name: name.subarray(stripped.length), value };
  });
}

async function entriesIn(ctl: Ctl, file: string, flags: FileFlags): Promise<readonly Entry[]> {
  const name = file === "-" ? "standard input" : readableText(file);
  const named = namedFormat(file, flags.format);
  const bytes = file === "-" ? await readAll(ctl.io) : readFileSync(file);
  const warn = (warning: string): void => ctl.err(`Warning: ${name}, ${warning}\n`);
  const format = flags.format === "" ? (detectDump(name, bytes) ?? named) : named;
  if (flags.format === "json" || flags.format === "yaml") checkDumpAsSettings(bytes, flags, warn);
  switch (format) {
    case "etcd":
    case "consul": {
      const dump = orInvalid(`${name},`, () => readDump(bytes, format));
      if (dump.entries.length === 0 && !dump.lacksKeys) warn("the dump has no keys");
      refuseIncomplete(dump, flags);
      if (!ctl.given("strip-prefix")) refuseUnclearPrefix(dump, flags);
      else if (flags["strip-prefix"] === "") refusePruningOriginals(dump, flags);
      if (dump.leased > 0) warn(`keys that are imported without their lease: ${dump.leased}`);
      if (dump.flagged > 0) warn(`keys that are imported without Consul's flags: ${dump.flagged}`);
      return dump.entries;
    }
    case "properties":
    case "toml":
    case "ini": {
      const { readSettingsFile } = await import("../../../wire/settings-files/index.ts");
      return orInvalid(`${name},`, () => readSettingsFile(bytes, format, warn));
    }
    default: {
      const hasSections = format === undefined && /^\[+[A-Za-z]/m.test(bytesToText(bytes));
      const advice = hasSections ? "; for TOML or INI, add --format toml or --format ini" : "";
      const read = () => readKeyFile(bytes, format, flags.document, warn);
      const entries = orInvalid(`${name},`, read, advice);
      warnOfNewNames(ctl, variableNamesIn(bytes, format));
      return entries;
    }
  }
}

/** The format that the flag or the file's name gives; undefined if the content has to decide. */
function namedFormat(file: string, flag: string): Format | undefined {
  if (flag !== "")
    return (
      IMPORT_FORMATS.find((one) => one === flag) ?? badArgs(`--format must be ${FORMAT_NAMES}`)
    );
  const extension = extname(file).toLowerCase();
  // `prod.env.ini` has always been read as .env.
  const format =
    formatOfName(basename(file)) ?? SETTINGS_FORMATS.find((one) => extension === `.${one}`);
  if (format !== undefined || extension === "") return format;
  // An unknown extension is refused, since many formats would be misread as .env.
  return badArgs(
    foreignFormatProblem(file) ??
      `the name ${readableText(file)} shows no format: add --format with ${FORMAT_NAMES}`,
  );
}

/** The format of a dump; undefined if the file holds settings. Throws `Exit` if that is unclear. */
function detectDump(name: string, bytes: Uint8Array): Format | undefined {
  const likeness = likenessToDump(bytes);
  if (likeness === undefined) return undefined;
  const { format, isCertain } = likeness;
  if (isCertain) return format;
  const otherwise = format === "etcd" ? ", or --format json to store its fields as settings" : "";
  return refuse(
    `${name} resembles the output of "${DUMP_COMMANDS[format]}": ` +
      `add --format ${format} to store the keys that it encodes${otherwise}`,
  );
}

/** The flag decides, but `--format json` is an easy mistake to make after `get -w json`. */
function checkDumpAsSettings(bytes: Uint8Array, { format, prune }: FileFlags, warn: Warn): void {
  const likeness = likenessToDump(bytes);
  if (!likeness?.isCertain) return;
  const problem = `--format ${format} does not decode this dump`;
  const advice = `use --format ${likeness.format} to store its keys`;
  if (prune) refuse(`${problem}, so --prune would delete the real keys: ${advice}`);
  warn(`${problem}: ${advice}`);
}

function refuseIncomplete({ lacksKeys, lacksValues }: Dump, flags: FileFlags): void {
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
function refuseUnclearPrefix({ entries }: Dump, { prefix, prune }: FileFlags): void {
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
function refusePruningOriginals({ entries }: Dump, { prefix, prune, force }: FileFlags): void {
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

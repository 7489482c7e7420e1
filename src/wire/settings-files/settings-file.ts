import { bytesToAnyText, equalBytes, quoteBytes } from "../../common/base/index.ts";
import {
  type Dump,
  EncodingError,
  type Entry,
  flatten,
  type ImportFormat,
  type ImportOptions,
  KeyFileError,
  readDotenv,
  readDump,
  readTree,
  Source,
  sortedEntries,
  unlessInvalid,
  type Warn,
} from "../key-files/index.ts";
import { CHECKED_KEYS_MAX, KEEP_WHOLE, orderWarning, propertyName } from "../properties/index.ts";
import { audienceOf, changeWarner, warnOfChanges } from "./changes.ts";
import {
  adviceAfterGuess,
  formatOfDump,
  formatOfFileName,
  guessFormat,
  mayBeProperties,
} from "./detect.ts";
import { refuseBinary, transcode } from "./encoding.ts";
import { readIni } from "./ini.ts";
import { OptionError } from "./option-error.ts";
import { readProperties } from "./properties.ts";
import { readSpringYaml } from "./spring-yaml.ts";
import { readToml } from "./toml.ts";

export interface SettingsFile {
  /** In byte order. */
  readonly entries: readonly Entry[];
  /** Set if the file is a dump. Its names are whole keys. */
  readonly dump?: Dump;
  /** Set if the file is `.env`: the names of its variables. */
  readonly variables?: readonly string[];
}

/**
 * Reads a file of any format. `warn` is told of a doubtful guess of the format, and of the first
 * few places that other programs read differently. Throws `KeyFileError`, whose message names the
 * flag that would let the file in, if there is one.
 */
export function readSettingsFile(
  file: Uint8Array,
  options: ImportOptions,
  warn: Warn,
): SettingsFile {
  refuseBinary(file);
  const bytes = options.encoding ? transcode(file, options.encoding, warn) : file;
  let format: ImportFormat | undefined;
  try {
    format = options.format ?? formatOfDump(bytes) ?? formatOfFileName(options.name ?? "", bytes);
    return format ? readAs(format, bytes, options, warn) : readByGuess(bytes, options, warn);
  } catch (error) {
    if (!(error instanceof EncodingError)) throw error;
    error.message += `: name its encoding, as in --encoding=${error.example}`;
    if (format === undefined) error.message += "; for a file of Java, add --format=properties";
    throw error;
  }
}

function readAs(
  format: ImportFormat,
  bytes: Uint8Array,
  options: ImportOptions,
  warn?: Warn,
): SettingsFile {
  const { document = 0, profiles = [] } = options;
  if (profiles.length > 0 && document > 0)
    throw new OptionError("--profile and --document both choose documents: give one of them");
  if (profiles.length > 0 && format !== "yaml" && format !== "properties")
    throw new OptionError(`--profile is for YAML and .properties, and this is read as ${format}`);
  switch (format) {
    case "etcd":
    case "consul": {
      const dump = readDump(bytes, format, warn);
      return { entries: dump.entries, dump };
    }
    case "env": {
      const variables: string[] = [];
      const texts = readDotenv(new Source(bytes), variables, options.repeated);
      return { entries: sortedEntries(texts), variables };
    }
    case "properties":
      return cut(readProperties(bytes, warn, { document, profiles }), warn);
    case "ini": {
      const source = new Source(bytes);
      return cut(flatten(source, readIni(source, options, warn)), warn);
    }
    default:
      return cut(
        profiles.length > 0
          ? readSpringYaml(bytes, profiles, warn)
          : textsOfTree(format, new Source(bytes), options, warn),
        warn,
      );
  }
}

function textsOfTree(
  format: "json" | "yaml" | "toml",
  source: Source,
  { name = "", document = 0 }: ImportOptions,
  warn?: Warn,
): Map<string, string> {
  const tree = format === "toml" ? readToml(source) : readTree(source, format, document);
  if (tree === undefined) return new Map();
  const texts = flatten(source, tree, warn);
  const audience = format === "yaml" ? audienceOf(name, tree) : "unknown";
  warnOfChanges(source, tree, audience, changeWarner(source, warn));
  return texts;
}

/** Sorts the values of a file by their keys, and warns if that moves a rule. */
function cut(texts: ReadonlyMap<string, string>, warn?: Warn): SettingsFile {
  const entries = sortedEntries(texts);
  if (texts.size > CHECKED_KEYS_MAX) return { entries };
  const byKey = new Map(
    Array.from(texts, ([key, value]) => [key, { name: propertyName(key), value }]),
  );
  const sorted = entries.map(({ name }) => byKey.get(bytesToAnyText(name))!);
  const warning = orderWarning([...byKey.values()], sorted);
  if (warning !== undefined) warn?.(warning);
  return { entries };
}

function readByGuess(bytes: Uint8Array, options: ImportOptions, warn: Warn): SettingsFile {
  const source = new Source(bytes);
  const guess = guessFormat(source);
  let file: SettingsFile;
  try {
    file = readAs(guess, bytes, options, warn);
  } catch (error) {
    if (!(error instanceof KeyFileError)) throw error;
    const advice = adviceAfterGuess(source, guess);
    if (advice !== undefined) error.message += `; ${advice}`;
    throw error;
  }
  if (guess === "properties") {
    warn(
      "the file has Java's escapes or Spring's profiles, so it is read with --format=properties",
    );
  } else if (mayBeProperties(source, guess)) {
    // The reader of .env does not know what keys do to the properties of Java.
    const warnOfChange: Warn = (one) => guess === "env" && one.endsWith(KEEP_WHOLE) && warn(one);
    const java = unlessInvalid(() => readAs("properties", bytes, options, warnOfChange));
    const name = java && firstDifference(file.entries, java.entries);
    if (name !== undefined)
      warn(
        `the format is guessed as ${guess}, and Java would read ${quoteBytes(name)} differently: ` +
          `add --format=properties or --format=${guess}`,
      );
  }
  return file;
}

/** The name of the first entry in which two readings differ. */
function firstDifference(ours: readonly Entry[], theirs: readonly Entry[]): Uint8Array | undefined {
  const differing = ours.find(({ name, value }, at) => {
    const other = theirs[at];
    return other === undefined || !equalBytes(name, other.name) || !equalBytes(value, other.value);
  });
  return (differing ?? theirs[ours.length])?.name;
}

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
import { KEEP_WHOLE, orderProblem, propertyName } from "../properties/index.ts";
import { audienceOf, changeTeller, findChanges } from "./changes.ts";
import {
  adviceAfterGuess,
  formatOfDump,
  formatOfFileName,
  guessFormat,
  mayBeProperties,
} from "./detect.ts";
import { hasByteOrderMark, NAME_ENCODING, refuseBinary, transcode } from "./encoding.ts";
import { DifferenceError, type Findings, UNHEARD } from "./findings.ts";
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
  /** Set if the names are those of Java's properties, as in `db.port` for the key `db/port`. */
  readonly hasProperties?: boolean;
}

/**
 * Reads a file of any format. Throws `KeyFileError`, whose message names the flag that would let
 * the file in, if there is one. That includes a file whose keys would mean something else, unless
 * `isForced` is set. `warn` is told of those differences then, and always of what may surprise.
 */
export function readSettingsFile(
  file: Uint8Array,
  options: ImportOptions,
  warn: Warn,
): SettingsFile {
  const differences: string[] = [];
  const difference: Warn = options.isForced ? warn : (one) => differences.push(one);
  const settings = readAnyFormat(file, options, { note: warn, difference });
  if (differences.length > 0) throw new DifferenceError(differences);
  return settings;
}

function readAnyFormat(file: Uint8Array, options: ImportOptions, findings: Findings): SettingsFile {
  refuseBinary(file);
  const bytes = options.encoding ? transcode(file, options.encoding, findings) : file;
  let format: ImportFormat | undefined;
  try {
    format = options.format ?? formatOfDump(bytes) ?? formatOfFileName(options.name ?? "", bytes);
    return format
      ? readAs(format, bytes, options, findings)
      : readByGuess(bytes, options, findings);
  } catch (error) {
    if (!(error instanceof EncodingError)) throw error;
    if (hasByteOrderMark(file)) throw new KeyFileError(`${error.message}; save the file as UTF-8`);
    error.message += `: ${NAME_ENCODING}`;
    if (format === undefined) error.message += "; for a file of Java, add --format=properties";
    throw error;
  }
}

function readAs(
  format: ImportFormat,
  bytes: Uint8Array,
  options: ImportOptions,
  findings: Findings,
): SettingsFile {
  const { document = 0, profiles = [] } = options;
  if (profiles.length > 0 && document > 0)
    throw new OptionError("--profile and --document both choose documents: give one of them");
  if (profiles.length > 0 && format !== "yaml" && format !== "properties")
    throw new OptionError(`--profile is for YAML and .properties, and this is read as ${format}`);
  switch (format) {
    case "etcd":
    case "consul": {
      const dump = readDump(bytes, format, findings.note);
      return { entries: dump.entries, dump };
    }
    case "env": {
      const variables: string[] = [];
      const texts = readDotenv(new Source(bytes), variables, options.repeated);
      return { entries: sortedEntries(texts), variables };
    }
    case "properties": {
      const texts = readProperties(bytes, findings, { document, profiles });
      return { ...cut(texts, findings), hasProperties: true };
    }
    case "ini": {
      const source = new Source(bytes);
      return cut(flatten(source, readIni(source, options, findings)), findings);
    }
    default:
      return cut(
        profiles.length > 0
          ? readSpringYaml(bytes, profiles, findings)
          : textsOfTree(format, new Source(bytes), options, findings),
        findings,
      );
  }
}

function textsOfTree(
  format: "json" | "yaml" | "toml",
  source: Source,
  { name = "", document = 0 }: ImportOptions,
  findings: Findings,
): Map<string, string> {
  const tree = format === "toml" ? readToml(source) : readTree(source, format, document);
  if (tree === undefined) return new Map();
  const texts = flatten(source, tree);
  const audience = format === "yaml" ? audienceOf(name, tree) : "unknown";
  findChanges(source, tree, audience, changeTeller(source, findings));
  return texts;
}

/** Sorts the values of a file by their keys, which must not move a rule. */
function cut(texts: ReadonlyMap<string, string>, findings: Findings): SettingsFile {
  const entries = sortedEntries(texts);
  const byKey = new Map(
    Array.from(texts, ([key, value]) => [key, { name: propertyName(key), value }]),
  );
  const sorted = entries.map(({ name }) => byKey.get(bytesToAnyText(name))!);
  const problem = orderProblem([...byKey.values()], sorted);
  if (problem !== undefined) findings.difference(problem);
  return { entries };
}

function readByGuess(bytes: Uint8Array, options: ImportOptions, findings: Findings): SettingsFile {
  const source = new Source(bytes);
  const guess = guessFormat(source);
  let file: SettingsFile;
  try {
    file = readAs(guess, bytes, options, findings);
  } catch (error) {
    if (!(error instanceof KeyFileError)) throw error;
    const advice = adviceAfterGuess(source, guess);
    if (advice !== undefined) error.message += `; ${advice}`;
    throw error;
  }
  if (guess === "properties") {
    findings.note(
      "the file has Java's escapes or Spring's profiles, so it is read with --format=properties",
    );
  } else if (mayBeProperties(source, guess)) {
    // The reader of .env does not know what keys do to the properties of Java.
    const difference: Warn = (one) => {
      if (guess === "env" && one.endsWith(KEEP_WHOLE)) findings.difference(one);
    };
    const java = unlessInvalid(() =>
      readAs("properties", bytes, options, { ...UNHEARD, difference }),
    );
    const name = java && firstDifference(file.entries, java.entries);
    if (name !== undefined)
      findings.difference(
        `the format is guessed as ${guess}, and Java would read ${quoteBytes(name)} differently: ` +
          `add --format=properties or --format=${guess}`,
      );
    else if (java && guess === "env") return { ...file, hasProperties: true };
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

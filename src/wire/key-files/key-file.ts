import { writeDotenv } from "./dotenv.ts";
import type { Entry } from "./entry.ts";
import { type Tree, valueOf } from "./flatten.ts";
import { readJson } from "./read-json.ts";
import { readYaml } from "./read-yaml.ts";
import { Source, type Warn } from "./source.ts";
import { type Naming, variablesOf } from "./variables.ts";
import { writeJson, writeYaml } from "./write-tree.ts";

export const KEY_FILE_FORMATS = ["env", "json", "yaml"] as const;
export type KeyFileFormat = (typeof KEY_FILE_FORMATS)[number];

/** The format that a file's name shows: `a.json`, `a.yml`, `a.env`, `.env.local`. */
export function formatOfName(name: string): KeyFileFormat | undefined {
  if (/\.json$/i.test(name)) return "json";
  if (/\.ya?ml$/i.test(name)) return "yaml";
  return /^env$|\.env($|\.)/i.test(name) ? "env" : undefined;
}

/**
 * The one value of a JSON or YAML file, as `parseExactJson` gives it; undefined if the file is
 * empty. Scalars have the types of YAML 1.2, but `010` and `.inf` stay text. `warn` is told of the
 * first few that JSON spells otherwise, such as these or `True`. Throws as `readTree` does.
 */
export function readValueFile(bytes: Uint8Array, format?: KeyFileFormat, warn?: Warn): unknown {
  const source = new Source(bytes);
  const isJson = format === undefined ? /^\s*\{\s*"/.test(source.text) : format === "json";
  const tree = isJson ? readJson(source) : readYaml(source, 0, "the file may have only one");
  return tree && valueOf(source, tree, warn);
}

/**
 * Returns the file's lines without line endings. In `.env`, one item may contain line feeds within
 * a value. `naming` says which keys become which variables, and applies only to `.env`. Throws
 * `KeyFileError` with a key that the format cannot hold.
 */
export function writeKeyFile(
  entries: readonly Entry[],
  format: KeyFileFormat,
  naming?: Naming,
): string[] {
  if (format === "env") return writeDotenv(variablesOf(entries, naming));
  return format === "json" ? writeJson(entries) : writeYaml(entries);
}

/**
 * Parses a file; undefined if it is empty. `document` selects one of the non-empty documents of a
 * YAML file, counting from 1. With 0, the file must not have more than one. Throws `KeyFileError`
 * with a line and a column.
 */
export function readTree(
  source: Source,
  format: "json" | "yaml",
  document: number,
): Tree | undefined {
  return format === "json" ? readJson(source) : readYaml(source, document);
}

/** Guesses by the first line that is neither blank nor a comment. */
export function formatOfText(text: string): KeyFileFormat {
  const lines = text.split("\n").map((line) => line.trim());
  const first = lines.find((line) => line !== "" && !line.startsWith("#")) ?? "";
  if (first.startsWith("{")) return "json";
  return /^(export\s+)?[\w.-]+\s*=/.test(first) ? "env" : "yaml";
}

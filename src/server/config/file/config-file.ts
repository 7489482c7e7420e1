/**
 * etcd's configuration file, in YAML or JSON. With a file, all other flags and the environment are
 * ignored.
 */
import { DecodeError, systemErrorText, urlProblem } from "../../../common/base/index.ts";
import { GoTextError } from "../../../common/command-line/index.ts";
import { readFileNow } from "../../../common/files/index.ts";
import { type Field, findField, type Group, TOP } from "./config-file-fields.ts";
import { gatesProblem } from "../features.ts";
import type { FlagName } from "../flag-table.ts";
import { originsProblem } from "../flag-values.ts";
import { accept, FlagError, type ParsedFlags } from "../flags.ts";
import { OLD_FLAGS } from "../old-flags.ts";
import { isRecord, kindOf, textOfValue } from "./json-types.ts";
import { readYaml, type YamlFile } from "./yaml.ts";
import { YamlError } from "./yaml-text.ts";

export interface FileFlags extends ParsedFlags {
  /** Keys that set nothing; etcd ignores them silently. */
  readonly unknownKeys: readonly string[];
  /** Those of them, or the keys inside them, whose value is not empty or false: `tls.key-file`. */
  readonly unusedKeys: readonly string[];
  /** The values by flag of each part that does not count: a later document, or a repeated key. */
  readonly ignored: readonly ReadonlyMap<string, string>[];
  /** Parts of the file that may mean something else than their author thinks. */
  readonly warnings: readonly string[];
}

/** Reads and checks a file. Throws FlagError with etcd's texts. */
export async function readConfigFile(path: string): Promise<FileFlags> {
  const { content, ignored, warnings } = await parse(readBytes(path));
  const values = new Map<string, string>();
  const keys: Omit<Result, "values"> = { unknownKeys: [], unusedKeys: [] };
  try {
    if (content !== null) readGroup(content, TOP, "", { values, ...keys });
  } catch (error) {
    if (!(error instanceof GoTextError)) throw error;
    throw new FlagError(`error unmarshaling JSON: while decoding JSON: ${error.message}`);
  }
  dropEmpty(values);
  checkValues(values);
  const flags = accept({ values, originOf: () => "file" }, "file");
  return { ...flags, ...keys, ignored: ignored.map(valuesOfIgnored), warnings };
}

/** A wrong type in a part that does not count is no error, and ends the reading of that part. */
function valuesOfIgnored(part: unknown): ReadonlyMap<string, string> {
  const values = new Map<string, string>();
  try {
    readGroup(part, TOP, "", { values, unknownKeys: [], unusedKeys: [] });
  } catch (error) {
    if (!(error instanceof GoTextError)) throw error;
  }
  return values;
}

function readBytes(path: string): Uint8Array {
  try {
    return readFileNow(path);
  } catch (error) {
    throw new FlagError(systemErrorText(error as Error));
  }
}

async function parse(bytes: Uint8Array): Promise<YamlFile> {
  try {
    return await readYaml(bytes);
  } catch (error) {
    if (!(error instanceof YamlError || error instanceof DecodeError)) throw error;
    throw new FlagError(`error converting YAML to JSON: yaml: ${error.message}`);
  }
}

interface Result {
  readonly values: Map<string, string>;
  readonly unknownKeys: string[];
  readonly unusedKeys: string[];
}

/**
 * Reads the keys in alphabetical order, as etcd does, so that both report the same key when several
 * have a wrong type. Unknown keys are only collected. `path` leads to the group, such as
 * `.discovery-config.client`, and is empty for the whole file.
 */
function readGroup(content: unknown, group: Group, path: string, result: Result): void {
  if (!isRecord(content)) {
    const where = path === "" ? "Go value" : `Go struct field ${path}`;
    const kind = kindOf(content);
    throw new GoTextError(`json: cannot unmarshal ${kind} into ${where} of type ${group.type}`);
  }
  for (const key of Object.keys(content).toSorted()) {
    const value = content[key];
    const found = findField(group, key);
    if (found === undefined) {
      const outer = `${path}.`.slice(1);
      // Without a space after the colon, YAML takes `password:secret` for one key.
      result.unknownKeys.push(outer + key.replace(/:.+/s, ":…"));
      result.unusedKeys.push(...keysWithValues(outer + key, value));
    } else if (value !== null && value !== undefined) {
      readField(value, found, `${path}.${key}`, result);
    }
  }
}

/** The path of a key, or the paths of the keys directly inside it, if their values are not empty. */
function keysWithValues(path: string, value: unknown): string[] {
  if (!isRecord(value)) return value ? [path] : [];
  return Object.keys(value)
    .filter((key) => value[key])
    .map((key) => `${path}.${key}`);
}

function readField(value: unknown, field: Field, path: string, result: Result): void {
  if (field.kind === "group") return readGroup(value, field.group, path, result);
  const { flag, type } = field;
  try {
    const text = textOfValue(loosened(flag, value), type, `Go struct field ${path}`);
    // Two keys of the file set each `*-cert-allowed-*` flag. An empty value is skipped, so that it
    // cannot erase the names that the other key has set.
    if (text !== "" || !flag.includes("-cert-allowed-")) result.values.set(flag, text);
  } catch (error) {
    // etcd 3.7 skips an old key even if its type is wrong, and so does quord. `ca-file` is the
    // exception: a demand for client certificates must not get lost.
    if (!OLD_FLAGS.has(flag) || flag.endsWith("ca-file")) throw error;
    result.unknownKeys.push(flag);
  }
}

/**
 * Some keys accept a second type of value. Converts such a value to the type that the flag has, and
 * returns all other values as they are.
 */
function loosened(flag: string, value: unknown): unknown {
  // YAML reads a version without quotes as a number.
  if (flag === "max-cluster-version" && typeof value === "number") return String(value);
  // YAML reads `on` and `off` without quotes as booleans.
  if (flag === "proxy" && typeof value === "boolean") return value ? "on" : "off";
  // In etcd 3.2 this key was a number of hours; today it is a text.
  if (flag === "auto-compaction-retention" && typeof value === "bigint") return String(value);
  // YAML reads an id that has only digits as a number.
  if (flag === "expected-cluster-id" && typeof value === "bigint") return String(value);
  // This key was one text in etcd 3.3, and a list in 3.4.
  if (flag === "log-output" && typeof value === "string") return [value];
  return value;
}

/** Flags that keep their default when the file sets them to an empty text. */
const EMPTY_IS_DEFAULT: readonly FlagName[] = [
  "listen-peer-urls",
  "listen-client-urls",
  "listen-client-http-urls",
  "initial-advertise-peer-urls",
  "advertise-client-urls",
  "listen-metrics-urls",
  "cors",
  "host-whitelist",
  "feature-gates",
  "initial-cluster-state",
  "log-outputs",
  "discovery-endpoints",
  "cipher-suites",
];

function dropEmpty(values: Map<string, string>): void {
  for (const name of EMPTY_IS_DEFAULT) if (values.get(name) === "") values.delete(name);
}

/** Keys with URLs in the order in which etcd checks them; etcd misspells the name of one. */
const URL_KEYS: readonly (readonly [flag: FlagName, called: string])[] = [
  ["listen-peer-urls", "listen-peer-urls"],
  ["listen-client-urls", "listen-client-urls"],
  ["listen-client-http-urls", "listen-client-http-urls"],
  ["initial-advertise-peer-urls", "initial-advertise-peer-urls"],
  ["advertise-client-urls", "advertise-peer-urls"],
  ["listen-metrics-urls", "listen-metrics-urls"],
];

function checkValues(values: ReadonlyMap<string, string>): void {
  const gates = gatesProblem(values.get("feature-gates") ?? "");
  if (gates !== undefined) throw new FlagError(gates);
  for (const [flag, called] of URL_KEYS) {
    const problem = listProblem(values.get(flag));
    if (problem === undefined) continue;
    throw new FlagError(`unexpected error setting up ${called}: ${problem}`, "text");
  }
  const cors = values.get("cors");
  const problem = cors === undefined ? undefined : originsProblem(cors);
  if (problem !== undefined) {
    throw new FlagError(`new UniqueURLs should never fail: ${problem}`, "panic");
  }
}

function listProblem(urls: string | undefined): string | undefined {
  if (urls === undefined) return undefined;
  for (const url of urls.split(",")) {
    const problem = urlProblem(url);
    if (problem !== undefined) return problem;
  }
  return undefined;
}

/**
 * What `etcdctl get -w json` and `consul kv export` print. Both have whole keys.
 *
 *   etcd    {"header": {…}, "kvs": [{"key": BASE64, "value": BASE64, …}], "more": true, "count": 9}
 *   Consul  [{"key": TEXT, "flags": 0, "value": BASE64}]
 *
 * etcd leaves out each field that is empty, zero or false, and its gateway puts numbers in quotes.
 */
import {
  base64ToBytes,
  bytesToAnyText,
  compareBytes,
  EMPTY_BYTES,
  quoteText,
  textToBytes,
} from "../../common/base/index.ts";
import { type Entry, KeyFileError } from "./entry.ts";
import type { Member, Tree } from "./flatten.ts";
import { readJson } from "./read-json.ts";
import { Source } from "./source.ts";

export type DumpFormat = "etcd" | "consul";

/** The command that prints each format. */
export const DUMP_COMMANDS = { etcd: "etcdctl get -w json", consul: "consul kv export" } as const;

const HEADER_FIELDS = ["cluster_id", "member_id", "revision"];
const RESPONSE_FIELDS = ["header", "kvs", "more", "count"];
const PAIR_FIELDS = {
  etcd: ["key", "value", "lease", "create_revision", "mod_revision", "version"],
  consul: ["key", "value", "flags", "namespace", "partition"],
};

export interface Dump {
  /** In byte order. Each name is a whole key. */
  readonly entries: readonly Entry[];
  /** The range had more keys than the dump, as after `--limit` or `--min-mod-rev`. */
  readonly lacksKeys: boolean;
  /** No key has a value. etcd prints the same for `--keys-only` as for empty values. */
  readonly lacksValues: boolean;
  /** The number of keys that had a lease in etcd. */
  readonly leased: number;
  /** The number of keys that had flags in Consul. */
  readonly flagged: number;
}

export interface DumpLikeness {
  readonly format: DumpFormat;
  /** False if the file has only some marks of a dump, and may as well be somebody's settings. */
  readonly isCertain: boolean;
}

/** Which dump a file looks like; undefined if none, or if it is not valid JSON. */
export function likenessToDump(bytes: Uint8Array): DumpLikeness | undefined {
  let root: Tree | undefined;
  try {
    root = readJson(new Source(bytes));
  } catch (error) {
    if (!(error instanceof KeyFileError)) throw error;
  }
  if (root?.kind !== "list") return root && likenessToEtcd(root);
  if (!root.items.every((pair) => field(pair, "key"))) return undefined;
  // `jq .kvs` makes a list of an etcd dump, whose keys Consul's format would leave in base64.
  if (root.items.some((pair) => field(pair, "mod_revision"))) return undefined;
  return { format: "consul", isCertain: root.items.every((pair) => field(pair, "flags")) };
}

function likenessToEtcd(root: Tree): DumpLikeness | undefined {
  const [header, kvs] = [field(root, "header"), field(root, "kvs")];
  const marks = HEADER_FIELDS.filter((name) => /^\d+$/.test(scalar(header, name) ?? "")).length;
  const pairs = kvs?.kind === "list" ? kvs.items : [];
  const hasRevisions = pairs.length > 0 && pairs.every((pair) => field(pair, "mod_revision"));
  const isResponse = !unknownField(root, RESPONSE_FIELDS);
  if (marks === HEADER_FIELDS.length)
    return { format: "etcd", isCertain: isResponse && (kvs === undefined || hasRevisions) };
  const decodes = isResponse && pairs.length > 0 && pairs.every(isInBase64);
  const isSimilar = hasRevisions || decodes || (marks > 0 && kvs?.kind === "list");
  return isSimilar ? { format: "etcd", isCertain: false } : undefined;
}

function isInBase64(pair: Tree): boolean {
  const value = field(pair, "value");
  return Boolean(base64Of(field(pair, "key")) && (isEmpty(value) || base64Of(value)));
}

function isEmpty(value: Tree | undefined): boolean {
  return value === undefined || (value.kind === "literal" && value.text === "null");
}

/** Reads a dump. Throws `KeyFileError` with a line and a column. */
export function readDump(bytes: Uint8Array, format: DumpFormat): Dump {
  const source: Source = new Source(bytes);
  const root = readJson(source);
  const pairs = root && pairsOf(root, format);
  if (pairs === undefined) source.fail(0, `expected what "${DUMP_COMMANDS[format]}" prints`);
  const claim = source.uniqueNames();
  const entries = pairs.map((pair) => {
    const entry = entryOf(source, pair, format);
    claim(bytesToAnyText(entry.name), pair.at);
    return entry;
  });
  const countWith = (name: string): number =>
    pairs.filter((pair) => (scalar(pair, name) ?? "0") !== "0").length;
  return {
    entries: entries.toSorted((a, b) => compareBytes(a.name, b.name)),
    lacksKeys: scalar(root, "more") === "true" || Number(scalar(root, "count")) > pairs.length,
    lacksValues: pairs.length > 0 && !pairs.some((pair) => field(pair, "value")),
    leased: countWith("lease"),
    flagged: countWith("flags"),
  };
}

function pairsOf(root: Tree, format: DumpFormat): readonly Tree[] | undefined {
  const list = format === "consul" ? root : field(root, "kvs");
  if (list !== undefined) return list.kind === "list" ? list.items : undefined;
  return field(root, "header") && !unknownField(root, RESPONSE_FIELDS) ? [] : undefined;
}

function entryOf(source: Source, pair: Tree, format: DumpFormat): Entry {
  // A misspelled "value" would otherwise empty its key.
  const unknown = unknownField(pair, PAIR_FIELDS[format]);
  if (unknown) source.fail(unknown.at, `the field ${quoteText(unknown.name)} is unknown`);
  const [key, value] = [field(pair, "key"), field(pair, "value")];
  if (key?.kind !== "text" || key.text === "") source.fail(pair.at, 'expected a text as "key"');
  const decoded = (tree: Tree) => base64Of(tree) ?? source.fail(tree.at, "expected base64");
  return {
    name: format === "etcd" ? decoded(key) : textToBytes(key.text),
    value: isEmpty(value) ? EMPTY_BYTES : decoded(value!),
  };
}

/** Takes only the padded form that both programs print, since most words are base64 otherwise. */
function base64Of(tree: Tree | undefined): Uint8Array | undefined {
  const isPadded = tree?.kind === "text" && tree.text.length % 4 === 0 && !/[-_]/.test(tree.text);
  return isPadded ? base64ToBytes(tree.text) : undefined;
}

function field(tree: Tree | undefined, name: string): Tree | undefined {
  return tree?.kind === "map" ? tree.members.find((one) => one.name === name)?.value : undefined;
}

function scalar(tree: Tree | undefined, name: string): string | undefined {
  const value = field(tree, name);
  return value && "text" in value ? value.text : undefined;
}

function unknownField(tree: Tree, known: readonly string[]): Member | undefined {
  return tree.kind === "map" ? tree.members.find(({ name }) => !known.includes(name)) : undefined;
}

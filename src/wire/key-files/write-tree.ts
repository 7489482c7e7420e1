/** Writes keys as a tree of JSON or YAML, which `flatten` turns into the same keys. */
import { anyTextToBytes, bytesToAnyText, bytesToBase64 } from "../../common/base/index.ts";
import { type Entry, refuseKey } from "./entry.ts";

/**
 * Keys are nested at most this deep, and the rest of a key becomes one name. A list that is nested
 * deeper is written as a string.
 */
const LEVELS_MAX = 32;
/**
 * Nesting also stops when the path is this long, because `flatten` limits how much longer the keys
 * may be than the file.
 */
const PATH_CHARACTERS_MAX = 256;
/** A longer name needs a question mark before it (YAML 1.2, §7.4.2). */
const IMPLICIT_NAME_MAX = 1000;
/** Characters that control a terminal, or that YAML forbids or reads as a line break. */
const HIDDEN = /(?=[\0-\uFFFF])[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\uFFFE\uFFFF]/gu;

/**
 * A name with its value, or with the members of a folder. Bytes that are not UTF-8 appear in the
 * texts as `bytesToAnyText` encodes them.
 */
type Branch = readonly [name: string, content: string | readonly Branch[]];
type Leaf = readonly [name: string, value: string];

/** The lines of a JSON file. Throws `KeyFileError` for a key or value that is not UTF-8. */
export function writeJson(entries: readonly Entry[]): string[] {
  const leaves = entries.map(leafOf);
  const binary = leaves.findIndex((leaf) => !leaf.every((text) => text.isWellFormed()));
  if (binary >= 0) refuseKey(entries[binary]!, "or its value is not UTF-8, which only YAML holds");
  return ["{", ...jsonLines(nest(leaves), "  "), "}"];
}

export function writeYaml(entries: readonly Entry[]): string[] {
  return entries.length === 0 ? ["{}"] : [...yamlLines(nest(entries.map(leafOf)), "")];
}

/** The lines of a YAML file that `readValueFile` reads as `fields`. Nested values are in JSON. */
export function writeValueFile(fields: object): string[] {
  return Object.entries(fields).flatMap(([name, value]) => {
    if (typeof value === "string") return `${yamlText(name)}: ${yamlText(value)}`;
    const [first, ...rest] = JSON.stringify(value, undefined, 2).split("\n").map(escaped);
    return [`${yamlText(name)}: ${first}`].concat(rest.map((line) => `  ${line}`));
  });
}

function leafOf({ name, value }: Entry): Leaf {
  return [bytesToAnyText(name), bytesToAnyText(value)];
}

/**
 * Groups keys into folders at their slashes. Slashes at the beginning of a name stay in it, so
 * `/a//b` is `/b` in the folder `/a`.
 */
function nest(leaves: readonly Leaf[], level = 1, pathLength = 0): Branch[] {
  if (level === LEVELS_MAX) return [...leaves];
  const groups = Map.groupBy(leaves, ([name]) => /^\/*[^/]*/.exec(name)![0]);
  return [...groups].flatMap(([folder, group]): Branch[] => {
    const innerLength = pathLength + folder.length + 1;
    if (innerLength > PATH_CHARACTERS_MAX) return group;
    const own = group.find(([name]) => name === folder);
    const inner = group
      .filter((leaf) => leaf !== own)
      .map(([name, value]): Leaf => [name.slice(folder.length + 1), value]);
    const below = nest(inner, level + 1, innerLength);
    if (own === undefined) return [[folder, below]];
    // One name cannot be a value and a folder, so the folder's members stand beside the value.
    return [own as Branch].concat(below.map(([name, content]) => [`${folder}/${name}`, content]));
  });
}

function* jsonLines(branches: readonly Branch[], indent: string): Generator<string, void> {
  for (const [i, [name, content]] of branches.entries()) {
    const head = `${indent}${quoted(name)}: `;
    const comma = i < branches.length - 1 ? "," : "";
    if (typeof content === "string") {
      yield head + (asJson(content) ?? quoted(content)) + comma;
    } else {
      yield `${head}{`;
      yield* jsonLines(content, `${indent}  `);
      yield `${indent}}${comma}`;
    }
  }
}

function* yamlLines(branches: readonly Branch[], indent: string): Generator<string, void> {
  for (const [name, content] of branches) {
    const key = yamlText(name);
    const isLong = key.length > IMPLICIT_NAME_MAX;
    if (isLong) yield `${indent}? ${key}`;
    const head = `${indent}${isLong ? "" : key}:`;
    if (typeof content !== "string") {
      yield head;
      yield* yamlLines(content, `${indent}  `);
    } else if (fitsBlock(content)) {
      yield `${head} ${content.endsWith("\n") ? "|" : "|-"}`;
      for (const line of content.replace(/\n$/, "").split("\n")) yield line && `${indent}  ${line}`;
    } else {
      yield `${head} ${asJson(content) ?? yamlText(content)}`;
    }
  }
}

/**
 * The value without quotes, if it is JSON that any reader keeps as it is: `8` and `[1,2]`, but not
 * `1.10`. An object with members needs quotes, or it would come back as several keys. Returns
 * undefined if the value needs quotes.
 */
export function asJson(text: string): string | undefined {
  if (text === "{}" || isExactScalar(text)) return text;
  if (!text.startsWith("[") || /\\ud[89a-f]/.test(text)) return undefined;
  try {
    const list: unknown = JSON.parse(text);
    return isShallow(list, 1) && JSON.stringify(list) === text ? escaped(text) : undefined;
  } catch {
    return undefined;
  }
}

/** Whether a text is `true`, `false`, `null`, or a number that a reader would write the same again. */
export function isExactScalar(text: string): boolean {
  if (/^(true|false|null)$/.test(text)) return true;
  return /^-?\d+(\.\d+)?$/.test(text) && String(Number(text)) === text;
}

function isShallow(value: unknown, level: number): boolean {
  if (typeof value !== "object" || value === null) return true;
  return level < LEVELS_MAX && Object.values(value).every((item) => isShallow(item, level + 1));
}

/** Writes a YAML scalar, quoted wherever a reader of YAML 1.1 or 1.2 might read it differently. */
function yamlText(text: string): string {
  if (!text.isWellFormed()) return `!!binary ${bytesToBase64(anyTextToBytes(text))}`;
  const isWords = /^[\p{L}_/][\p{L}\p{N}_ ./:@+-]*$/u.test(text) && !/: |[: ]$/.test(text);
  return isWords && !/^(y|n|yes|no|on|off|true|false|null)$/i.test(text) ? text : quoted(text);
}

/** Whether a literal block can hold this text, such as a certificate, with no hidden characters. */
function fitsBlock(text: string): boolean {
  if (!text.includes("\n") || !text.isWellFormed() || /^\s| \n| $|\n\n$/.test(text)) return false;
  return text.replaceAll("\n", "").search(HIDDEN) < 0;
}

/** A JSON string, which is also a valid YAML string. */
function quoted(text: string): string {
  return escaped(JSON.stringify(text));
}

function escaped(json: string): string {
  return json.replaceAll(HIDDEN, (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

import { bytesToAnyText, quoteBytes, quoteText } from "../../common/base/index.ts";
import type { Entry } from "../key-files/index.ts";
import { childName, propertyName, segmentsOf } from "./names.ts";

/** A longer name is refused. Each item of a list repeats the names of all its parents. */
const NAME_CHARACTERS_MAX = 1024;

/** A string, a bracket or a literal of valid JSON. Only commas, colons and blanks lie between. */
const JSON_TOKEN = /[\s,:]*("[^"\\]*(?:\\.[^"\\]*)*"|[[\]{}]|[^\s,:"[\]{}]+)/gy;

export interface Property {
  readonly name: string;
  readonly value: string;
}

/** A key that cannot become a property. The message names the key, and never shows its value. */
export class PropertyError extends Error {}

/**
 * The properties of keys, whose names lack the prefix. They are made on demand, so a caller can work
 * in slices. Throws `PropertyError` for bytes that are not UTF-8, for a name that is empty or too
 * long, and if two keys give one property different values.
 *
 * A caller that passes its keys in several calls passes the same `taken` to each.
 */
export function* propertiesOf(
  entries: Iterable<Entry>,
  taken = new Map<string, { readonly key: string; readonly value: string }>(),
): Generator<Property, void> {
  for (const entry of entries) {
    const refuse = (problem: string): never => {
      throw new PropertyError(`the key ${quoteBytes(entry.name)} ${problem}`);
    };
    const [key, text] = [bytesToAnyText(entry.name), bytesToAnyText(entry.value)];
    // Such a key only marks a folder.
    if (text === "" && (key === "" || key.endsWith("/"))) continue;
    const tooLong = `makes a name of over ${NAME_CHARACTERS_MAX} characters`;
    if (key.length > NAME_CHARACTERS_MAX) refuse(tooLong);
    if (!key.isWellFormed() || !text.isWellFormed()) refuse("or its value is not UTF-8");
    const ownName = propertyName(key) || refuse("has no name below the prefix");
    const read = isStructured(key, text) ? propertiesInJson : propertiesInText;
    for (const { name, value } of read(ownName, text)) {
      if (name.length > NAME_CHARACTERS_MAX) refuse(tooLong);
      const other = taken.get(name);
      if (other?.value === value) continue;
      if (other) refuse(`and the key ${quoteText(other.key)} both set ${quoteText(name)}`);
      taken.set(name, { key, value });
      yield { name, value };
    }
  }
}

/**
 * Whether a value stands for a list, an empty map or null, which `import` stores as JSON.
 *
 * A key such as `shop.rules` most likely comes from a `.properties` file, in which JSON is text for
 * the program to parse. YAML allows such names too, so a list still counts there if it is written
 * as `import` writes it, without blanks.
 */
export function isStructured(key: string, value: string): boolean {
  const isList = value.startsWith("[") && isJson(value);
  if (!isList && value !== "null" && value !== "{}") return false;
  if (!key.includes(".") || segmentsOf(key).length > 1) return true;
  return isList && !/\s/.test(value.replaceAll(/\\./g, "").replaceAll(/"[^"]*"/g, ""));
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** `hosts[]=a,b` is Spring's short form of a list. Any other text is one property. */
function* propertiesInText(name: string, value: string): Generator<Property, void> {
  if (!name.endsWith("[]")) return yield { name, value };
  for (const [index, item] of value.split(",").entries())
    yield { name: `${name.slice(0, -2)}[${index}]`, value: item.trimStart() };
}

/**
 * Flattens valid JSON as Spring flattens YAML: null and an empty list are empty values, and an empty
 * map is nothing. It reads the tokens itself, since `JSON.parse` would round long numbers.
 */
function* propertiesInJson(root: string, json: string): Generator<Property, void> {
  const open: { readonly name: string; readonly isList: boolean; items: number }[] = [];
  /** The name of the next value; undefined if a list or a map has yet to give it. */
  let name: string | undefined = root;
  for (const [, token = ""] of json.matchAll(JSON_TOKEN)) {
    const parent = open.at(-1)!;
    if (token === "]" || token === "}") {
      if (parent.isList && parent.items === 0) yield { name: parent.name, value: "" };
      open.pop();
    } else if (name === undefined && !parent.isList) {
      name = childName(parent.name, textOf(token));
    } else {
      name ??= `${parent.name}[${parent.items++}]`;
      if (token === "[" || token === "{") open.push({ name, isList: token === "[", items: 0 });
      else yield { name, value: textOf(token) };
      name = undefined;
    }
  }
}

function textOf(token: string): string {
  if (token === "null") return "";
  return token.startsWith('"') ? (JSON.parse(token) as string) : token;
}

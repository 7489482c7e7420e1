import {
  bytesToAnyText,
  isFileRecord,
  isJson,
  quoteBytes,
  quoteText,
} from "../../common/base/index.ts";
import type { Entry } from "../key-files/index.ts";
import { childName, propertyName, segmentsOf } from "./names.ts";

/** A longer name is refused. Each item of a list repeats the names of all its parents. */
const NAME_CHARACTERS_MAX = 1024;
/** More is refused, since the names of a list's items can be 500 times as long as the list. */
export const ALL_NAMES_CHARACTERS_MAX = 8_000_000;

/** A string, a bracket or a literal of valid JSON. Only commas, colons and blanks lie between. */
const JSON_TOKEN = /[\s,:]*("[^"\\]*(?:\\.[^"\\]*)*"|[[\]{}]|[^\s,:"[\]{}]+)/gy;

export interface Property {
  readonly name: string;
  readonly value: string;
}

/** A key that cannot become a property. The message names the key, and never shows its value. */
export class PropertyError extends Error {}

/** Two keys give one property different values. */
export class ClashError extends PropertyError {}

/**
 * The properties of keys without their prefix. Throws `PropertyError` for bytes that are not
 * UTF-8, for a name that is empty or too long, and if two keys give one property different values.
 */
export function propertiesOf(entries: readonly Entry[]): Property[] {
  return [...propertiesInSteps(entries)].filter((step) => typeof step !== "number");
}

/** A property, or the number of bytes that were read without making one. */
type Step = Property | number;

/** As `propertiesOf`, for a caller that works in slices. The longest step checks one value. */
export function* propertiesInSteps(entries: readonly Entry[]): Generator<Step, void> {
  const taken = new Map<string, { readonly key: string; readonly value: string }>();
  let characters = 0;
  for (const entry of entries) {
    const refuse = (problem: string, Refusal = PropertyError): never => {
      throw new Refusal(`the key ${quoteBytes(entry.name)} ${problem}`);
    };
    const [key, text] = [bytesToAnyText(entry.name), bytesToAnyText(entry.value)];
    yield entry.name.length + entry.value.length;
    if (isFileRecord(`/${key}`)) continue;
    // Such a key only marks a folder.
    if (text === "" && (key === "" || key.endsWith("/"))) continue;
    const tooLong = `makes a name of over ${NAME_CHARACTERS_MAX} characters`;
    if (key.length > NAME_CHARACTERS_MAX) refuse(tooLong);
    if (!key.isWellFormed() || !text.isWellFormed()) refuse("or its value is not UTF-8");
    const ownName = propertyName(key) || refuse("has no name below the prefix");
    const read = isStructured(key, text) ? propertiesInJson : propertiesInText;
    for (const step of read(ownName, text)) {
      if (typeof step === "number") {
        yield step;
        continue;
      }
      const { name, value } = step;
      if (name.length > NAME_CHARACTERS_MAX) refuse(tooLong);
      characters += name.length;
      if (characters > ALL_NAMES_CHARACTERS_MAX)
        refuse(`brings all names to over ${ALL_NAMES_CHARACTERS_MAX} characters`);
      const other = taken.get(name);
      if (other && other.value !== value)
        refuse(`and the key ${quoteText(other.key)} both set ${quoteText(name)}`, ClashError);
      taken.set(name, { key, value });
      yield other ? name.length : step;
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

/** `hosts[]=a,b` is Spring's short form of a list. Any other text is one property. */
function* propertiesInText(name: string, value: string): Generator<Property, void> {
  if (!name.endsWith("[]")) return yield { name, value };
  for (const [index, item] of value.split(",").entries())
    yield { name: `${name.slice(0, -2)}[${index}]`, value: item.trimStart() };
}

/**
 * Flattens valid JSON as Spring flattens YAML: null and an empty list are empty values. An empty
 * map sets nothing, since older versions of Spring Boot cannot bind an empty value to a map.
 *
 * It reads the tokens itself, since `JSON.parse` would round long numbers.
 */
function* propertiesInJson(root: string, json: string): Generator<Step, void> {
  const open: { readonly name: string; readonly isList: boolean; items: number }[] = [];
  /** The name of the next value; undefined if a list or a map has yet to give it. */
  let name: string | undefined = root;
  for (const [, token = ""] of json.matchAll(JSON_TOKEN)) {
    yield token.length;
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

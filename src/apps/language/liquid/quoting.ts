/**
 * How a value gets into a file. Each function is pure: it returns one complete literal of its
 * format, or throws. Errors name a character, never the value, which may be a secret.
 */
import { quoteForShell, quoteText } from "../../../common/base/index.ts";
import { quoteForDotenv } from "../../../wire/key-files/index.ts";

/**
 * Matches any character except those that a shell, nginx, YAML and a quoted string all take as an
 * ordinary part of one word.
 */
const NOT_PLAIN = /[^\p{L}\p{M}\p{N}_.,:/@%+=-]/u;
const IPV6_ADDRESS = /^\[[\da-f:.]+\](?::\d+)?$/i;

const ADVICE =
  ": quote it with json, yaml, shell, nginx, env or properties, write it as it is with line, " +
  "or trust it with raw";

/** RFC 8259, §6. */
const NUMBER = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?$/;

/** Text in which JSON escapes nothing. Most values are such text, and take a faster way. */
const SAME_IN_JSON = /^[ !#-;=-[\]-~]*$/;
/** Within an HTML script, `</` would end the element, and `<!--` could hide its end. */
const ESCAPED_IN_JSON = /<(?=\/|!--)/g;
/** YAML forbids these characters, or takes them for line ends. */
export const ESCAPED_IN_YAML = /[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]/g;
/**
 * What a properties file gets as `\uXXXX`. All but printable ASCII is escaped so that Latin-1 and
 * UTF-8 readers agree. So is a final space, since `strip` would cut its usual escape in two.
 */
const CODED_IN_PROPERTIES = /[^ -~]| $/g;

/** Beyond HTML's usual five, characters that could set an attribute or end a string in a script. */
const ESCAPED_IN_HTML = /[&<>"'=`$()\\\r\n]/g;
const ENTITIES: Readonly<Record<string, string>> = { "&": "&amp;", "<": "&lt;", ">": "&gt;" };

/**
 * Characters that the filter `nginx` refuses. nginx has no escape for `$`, and a line break, even
 * an escaped one, could begin a new header.
 */
const NOT_IN_NGINX = /[$\p{Cc}]/u;
const NOT_IN_LINE = /(?!\t)[\p{Cc}\u2028\u2029]/u;

/** The filters that put their own quotes around a value. */
export const QUOTING_FILTERS = { json, yaml, shell, nginx, env, dotenv: env };
/** The filters whose result is written as it is. */
export const WRITING_FILTERS = { ...QUOTING_FILTERS, properties, line, escape, number, raw };

/** Text, a number or a boolean, without quoting. Throws for a list, a map or a missing value. */
export function raw(value: unknown): string {
  if (value === undefined || value === null) throw new Error("the value is missing");
  if (typeof value === "object") throw new Error("a list or a map is not text: use json or join");
  return String(value);
}

/** Whether the text is a plain word: one without special meaning in any supported format. */
export function isPlain(text: string): boolean {
  return !NOT_PLAIN.test(text) || IPV6_ADDRESS.test(text);
}

/** Writes a value that has no filter: unchanged if it is a plain word. Throws otherwise. */
export function plain(value: unknown): string {
  const text = raw(value);
  return isPlain(text) ? text : without(NOT_PLAIN, text, ADVICE);
}

/** A decimal number, with the digits that it was stored with. */
export function number(value: unknown): string {
  const text = raw(value);
  if (!NUMBER.test(text)) throw new Error("the value is not a number such as 8, -1 or 0.25");
  return text;
}

/** A value as JSON. Stored text becomes a JSON string, even if it spells a number or holds JSON. */
export function json(value: unknown, indent?: number): string {
  if (typeof value === "string" && SAME_IN_JSON.test(value)) return `"${value}"`;
  return JSON.stringify(value ?? raw(value), checkMember, indent).replace(ESCAPED_IN_JSON, coded);
}

/** JSON that is also YAML 1.1 and 1.2. */
export function yaml(value: unknown, indent?: number): string {
  return json(value, indent).replace(ESCAPED_IN_YAML, coded);
}

/** One word of a POSIX shell; for a list, one word for each item. */
export function shell(value: unknown): string {
  if (Array.isArray(value)) return value.map(shell).join(" ");
  const text = raw(value);
  if (text.includes("\0")) throw new Error("the value contains NUL, which a shell cannot hold");
  return quoteForShell(text);
}

/** One argument of a directive of nginx, without variables. */
export function nginx(value: unknown): string {
  const text = without(NOT_IN_NGINX, raw(value), ", which no quotes make safe in nginx");
  return `"${text.replace(/["\\]/g, "\\$&")}"`;
}

/** The value of a variable in a `.env` file, for Node.js, the package dotenv and a shell alike. */
export function env(value: unknown): string {
  return quoteForDotenv(unicode(raw(value)), (what) => {
    throw new Error(`the value has ${what}, which the readers of .env files do not read alike`);
  });
}

/** A name or a value for `java.util.Properties.load`. */
export function properties(value: unknown): string {
  const parts = unicode(raw(value)).replace(/[\\=:#!]| (?!$)/g, "\\$&");
  return parts.replace(CODED_IN_PROPERTIES, coded);
}

/** The text unchanged. Throws if it has a line end or a control character other than tab. */
export function line(value: unknown): string {
  return without(NOT_IN_LINE, raw(value), ", which one line cannot hold: quote it, or use raw");
}

/** Escapes a value for HTML: as text, or as the value of a quoted attribute. */
export function escape(value: unknown): string {
  return raw(value).replace(ESCAPED_IN_HTML, (it) => ENTITIES[it] ?? `&#${it.charCodeAt(0)};`);
}

function without(characters: RegExp, text: string, why: string): string {
  const found = characters.exec(text)?.[0];
  if (found === undefined) return text;
  const named = found.isWellFormed() ? quoteText(found) : "bytes that are not UTF-8";
  throw new Error(`the value contains ${named}${why}`);
}

function checkMember(name: string, value: unknown): unknown {
  unicode(name);
  return typeof value === "string" ? unicode(value) : value;
}

function unicode(text: string): string {
  if (text.isWellFormed()) return text;
  throw new Error("the value is not UTF-8, so this format cannot hold it");
}

export function coded(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
}

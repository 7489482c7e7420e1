/**
 * How a value gets into a file. Each function returns text that the file's reader takes for one
 * value and nothing else, or throws. Errors name a character, never the value: it may be a secret.
 */
import { quoteForShell, quoteText } from "../../common/base/index.ts";

/** What the shell, nginx, YAML and a string in quotes all take as a part of one word. */
const NOT_PLAIN = /[^\p{L}\p{M}\p{N}_.,:/@%+=-]/u;
const IPV6_ADDRESS = /^\[[\da-f:.]+\](?::\d+)?$/i;

/** RFC 8259, §6. */
const NUMBER = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?$/;

/**
 * YAML forbids the last of these, or takes them for line ends. The others could end a page's
 * script, a comment or single quotes, or begin a command of a shell.
 */
const ESCAPED_IN_JSON = /(?<=\*)\/|[<'$`\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]/g;

/** Text of which JSON escapes nothing, as most values are. */
const SAME_IN_JSON = /^[ !#%&()+-;=-[\]-_a-~]*$/;

/** These could also give an attribute a value, or end a string in a page's script. */
const ESCAPED_IN_HTML = /[&<>"'=`$()\\\r\n]/g;
const ENTITIES: Readonly<Record<string, string>> = { "&": "&amp;", "<": "&lt;", ">": "&gt;" };

/** nginx has no escape for `$`. It does read `\n`, which would begin a new header. */
const NOT_IN_NGINX = /[$\p{Cc}]/u;

/** The filters that put their own quotes around a value. */
const QUOTING_FILTERS = { json, yaml: json, shell, nginx };
/** After any other filter, a value must be `plain`. */
export const WRITING_FILTERS = { ...QUOTING_FILTERS, escape, raw };

export function isQuoting(filter = ""): boolean {
  return Object.hasOwn(QUOTING_FILTERS, filter);
}

/** Text, a number or a boolean as it is. */
export function raw(value: unknown): string {
  checkPresent(value);
  if (typeof value === "object") throw new Error("a list or a map is not text: use json or join");
  return String(value);
}

/** Whether no format could take a text for more than a word. */
export function isPlain(text: string): boolean {
  return !NOT_PLAIN.test(text) || IPV6_ADDRESS.test(text);
}

/** A value without a quoting filter: as it is, if it is plain. */
export function plain(value: unknown): string {
  const text = raw(value);
  if (isPlain(text)) return text;
  throw new Error(
    `the value contains ${named(NOT_PLAIN.exec(text)![0])}: ` +
      "quote it with json, yaml, shell or nginx, or trust it with raw",
  );
}

/** A decimal number, with the digits that it was stored with. */
export function number(value: unknown): string {
  const text = raw(value);
  if (!NUMBER.test(text)) throw new Error("the value is not a number such as 8, -1 or 0.25");
  return text;
}

/** JSON that is also YAML 1.1 and 1.2. Stored text is always a string. */
export function json(value: unknown, indent?: number): string {
  checkPresent(value);
  if (typeof value === "string" && SAME_IN_JSON.test(value)) return `"${value}"`;
  // A replacer would double the time for one text.
  const isText = typeof value === "string" && value.isWellFormed();
  return (isText ? JSON.stringify(value) : JSON.stringify(value, checkUnicode, indent)).replace(
    ESCAPED_IN_JSON,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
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
  const text = raw(value);
  const found = NOT_IN_NGINX.exec(text)?.[0];
  if (found === undefined) return `"${text.replace(/["\\]/g, "\\$&")}"`;
  throw new Error(`the value contains ${named(found)}, which no quotes make safe in nginx`);
}

/** Text of a page, or the value of an attribute in quotes. */
function escape(value: unknown): string {
  return raw(value).replace(ESCAPED_IN_HTML, (it) => ENTITIES[it] ?? `&#${it.charCodeAt(0)};`);
}

function checkPresent(value: unknown): void {
  if (value === undefined || value === null) throw new Error("the value is missing");
}

function checkUnicode(name: string, value: unknown): unknown {
  if (name.isWellFormed() && (typeof value !== "string" || value.isWellFormed())) return value;
  throw new Error("the value is not UTF-8, so JSON and YAML cannot hold it");
}

function named(character: string): string {
  return character.isWellFormed() ? quoteText(character) : "bytes that are not UTF-8";
}

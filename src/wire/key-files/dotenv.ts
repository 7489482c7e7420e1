/**
 * `.env` has no standard. This file reads what sh, Compose and the dotenv libraries mostly agree
 * on, without expanding `$NAME`, and writes only what sh and Node's dotenv read alike.
 */
import { bytesToAnyText, bytesToText } from "../../common/base/index.ts";
import { refuseKey } from "./entry.ts";
import type { Repeated } from "./import-options.ts";
import type { Source } from "./source.ts";
import { hasOwnSpelling, type Variable, variableName } from "./variables.ts";

/**
 * A comment above a variable that records its key, because `db/port` cannot be derived from
 * `DB_PORT`.
 */
const KEY_COMMENT = "# quord-key: ";
/** A comment above a variable whose key's value ends with a line end, which the variable lacks. */
const LINE_END_COMMENTS: ReadonlyMap<string, string> = new Map([
  ["# quord-line-end: LF", "\n"],
  ["# quord-line-end: CRLF", "\r\n"],
]);

const BLANKS = /[ \t]*/y;
const EXPORT = /export[ \t]+(?=\w)/y;
const NAME = /[\w.-]+/y;
const REST_OF_LINE = /[^\n]*/y;
const SPACES_AND_QUOTE = /(?:[^\S\n]|\u200b)+["'`]/y;
const ESCAPES: Readonly<Record<string, string>> = { n: "\n", r: "\r", t: "\t" };

/**
 * Returns the values of a `.env` file by their keys. A key is the variable's name, unless a
 * `quord-key` comment gives another. Adds the variables' names to `names`. Throws `KeyFileError`.
 */
export function readDotenv(
  source: Source,
  names: string[] = [],
  repeated: Repeated = "refuse",
): Map<string, string> {
  const assigned = new Map<string, string[]>();
  const keysOfNames = new Map<string, string>();
  const claim = source.uniqueNames(": add --repeated=last to keep the last value, as sh does");
  const lineEnds = new Map<string, string>();
  let key: string | undefined;
  let lineEnd: string | undefined;
  for (let at = 0; at < source.text.length; at++) {
    at += source.match(BLANKS, at)!.length;
    const line = source.match(REST_OF_LINE, at)!;
    if (line === "" || line.startsWith("#")) {
      if (line.startsWith(KEY_COMMENT)) key = line.slice(KEY_COMMENT.length).trim();
      lineEnd ??= LINE_END_COMMENTS.get(line.trim());
      at += line.length;
      continue;
    }
    const { name, value, end } = assignmentAt(source, at);
    if (key !== undefined && variableName(key) !== variableName(name))
      source.fail(at, `the quord-key comment above belongs to another variable than ${name}`);
    key ??= keysOfNames.get(name) ?? name;
    // `writeDotenv` sets a key such as `TF_VAR_region` under two names.
    const isSecondName = !keysOfNames.has(name) && assigned.get(key)?.[0] === value;
    keysOfNames.set(name, key);
    if (repeated === "refuse" && !isSecondName)
      for (const each of new Set([name, key])) claim(each, at);
    if (repeated === "list" && assigned.has(key) && !isSecondName) assigned.get(key)!.push(value);
    else assigned.set(key, [value]);
    names.push(name);
    if (lineEnd !== undefined) lineEnds.set(key, lineEnd);
    key = undefined;
    lineEnd = undefined;
    at = end;
  }
  const texts = new Map<string, string>();
  for (const [name, values] of assigned)
    texts.set(
      name,
      values.length === 1 ? values[0]! + (lineEnds.get(name) ?? "") : JSON.stringify(values),
    );
  return texts;
}

/** Reads one `NAME=VALUE`. `end` is the end of the assignment's last line. */
function assignmentAt(source: Source, start: number): { name: string; value: string; end: number } {
  let at = start;
  const take = (expression: RegExp): string => {
    const taken = source.match(expression, at) ?? "";
    at += taken.length;
    return taken;
  };
  take(EXPORT);
  const name = take(NAME);
  take(BLANKS);
  source.refusePastedSpace(at);
  if (name === "" || take(/=/y) === "") source.fail(at, "expected NAME=VALUE");
  const valueAt = at;
  const blanks = take(BLANKS);
  // A no-break space before an opening quote is refused, because the value would then be read as
  // unquoted, with the quotes as a part of it.
  if (source.match(SPACES_AND_QUOTE, at) !== undefined) source.refusePastedSpace(at);
  const quote = take(/["'`]/y);
  if (quote === "") {
    const [value] = (blanks + take(REST_OF_LINE)).split(/[ \t]#/);
    for (const { index } of value!.matchAll(/[^ -~]#/g)) source.refusePastedSpace(valueAt + index);
    return { name, value: value!.trim(), end: at };
  }
  const close = closingQuote(source, at - 1);
  const inner = source.text.slice(at, close);
  at = close + 1;
  take(BLANKS);
  source.refusePastedSpace(at);
  take(/#[^\n]*/y);
  if (source.match(REST_OF_LINE, at) !== "") source.fail(at, "text follows the closing quote");
  return { name, value: quote === '"' ? unescaped(inner) : inner, end: at };
}

function closingQuote(source: Source, open: number): number {
  const { text } = source;
  for (let at = open + 1; at < text.length; at++) {
    if (text[at] === text[open]) return at;
    if (text[at] === "\\" && text[open] === '"') at++;
  }
  return source.fail(open, "the quote is not closed");
}

function unescaped(text: string): string {
  return text.replaceAll(/\\([nrt"\\$`])/g, (_, letter: string) => ESCAPES[letter] ?? letter);
}

/**
 * The assignments of a `.env` file, each after a `quord-key` comment if its key differs from its
 * name. As in `quordctl run`, a key such as `TF_VAR_region` also sets a variable of exactly that
 * name. Throws `KeyFileError` for a value that cannot be quoted safely.
 */
export function writeDotenv(variables: readonly Variable[]): string[] {
  return variables.flatMap((variable) => {
    const key = bytesToText(variable.entry.name);
    const value = quotedValue(variable);
    const assignment = `${variable.name}=${value}`;
    const lineEnd = bytesToAnyText(variable.entry.value).slice(variable.value.length);
    const comments = [...LINE_END_COMMENTS].filter(([, end]) => end === lineEnd).map(([it]) => it);
    if (key === variable.name) return [...comments, assignment];
    const ownSpelling = hasOwnSpelling(key) ? [`${key}=${value}`] : [];
    return [KEY_COMMENT + key, ...comments, assignment, ...ownSpelling];
  });
}

function quotedValue({ value, entry }: Variable): string {
  return quoteForDotenv(value, (what) =>
    refuseKey(entry, `has a value with ${what}, which sh and dotenv do not read alike`),
  );
}

/**
 * Quotes a value for `NAME=`. It uses no escapes, because readers differ in them, and a reader that
 * misses a quote takes the value's text for further variables. For a value that cannot be quoted,
 * `refuse` is called with a description of the offending content.
 */
export function quoteForDotenv(value: string, refuse: (what: string) => never): string {
  if (/(?![\t\n])[\p{Cc}\p{Zl}\p{Zp}]/u.test(value)) refuse("a control character, such as CR");
  if (value.endsWith("\\")) refuse("a backslash at its end");
  if (/^[\w@%+:,./-]*$/.test(value)) return value;
  if (!value.includes("'")) return `'${value}'`;
  return /["$`\\]/.test(value) ? refuse("' and one of \" $ ` \\") : `"${value}"`;
}

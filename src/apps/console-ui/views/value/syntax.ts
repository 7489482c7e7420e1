/** Detects the language of a value, and colors it for the viewer. The editor uses real parsers. */
import { bytesToAnyText, isJson } from "../../../../common/base/index.ts";
import { type FileFormat, fileFormatOf } from "../../../../wire/policy/index.ts";

export type Language = "json" | "yaml" | "text";

const SAMPLE_CHARACTERS = 4096;
const YAML_NAME = /^(?:- )?["']?[\w./-]+["']?:(?:[ \r]|$)/;

/**
 * Guesses a value's language from the extension of its key `name`, or else from its text. Invalid
 * JSON counts as JSON only if the key ends with `.json`.
 */
export function languageOf(name: string, text: string): Language {
  if (/\.ya?ml$/i.test(name)) return "yaml";
  if (/\.json$/i.test(name) || isJson(text)) return "json";
  const lines = text.slice(0, SAMPLE_CHARACTERS).split("\n");
  const [first = "", second] = lines.filter((line) => !/^\s*(#|---|$)/.test(line));
  return second !== undefined && YAML_NAME.test(first) ? "yaml" : "text";
}

export interface Token {
  readonly kind: "name" | "string" | "literal" | "comment" | undefined;
  readonly text: string;
}

/** Longer lines are not colored, which limits the number of DOM elements. */
const COLORED_CHARACTERS_MAX = 1000;
/**
 * Strings, comments and words. No pattern can fail after its first character, so matching takes
 * linear time.
 */
const TOKEN = /"(?:[^"\\]|\\.)*"?|(?<=[:-] )'[^']*'?|(?<!\S)#.*|[\w./+-]+/g;
const LITERAL = /^(?:true|false|null|-?\d[\d.eE+-]*)$/;

/** Splits a line into tokens. Joined together, their texts give the line again. */
export function tokensOf(line: string, language: Language): Token[] {
  if (language === "text" || line.length > COLORED_CHARACTERS_MAX)
    return [{ kind: undefined, text: line }];
  const tokens: Token[] = [];
  let at = 0;
  for (const { 0: text, index } of line.matchAll(TOKEN)) {
    const around = { before: line.slice(0, index), after: line.slice(index + text.length) };
    const kind = language === "json" ? kindInJson(text, around) : kindInYaml(text, around);
    if (kind === undefined) continue;
    tokens.push({ kind: undefined, text: line.slice(at, index) }, { kind, text });
    at = index + text.length;
  }
  tokens.push({ kind: undefined, text: line.slice(at) });
  return tokens.filter(({ text }) => text !== "");
}

type Around = { readonly before: string; readonly after: string };

function kindInJson(text: string, { after }: Around): Token["kind"] {
  if (text.startsWith('"')) return after.startsWith(":") ? "name" : "string";
  return LITERAL.test(text) ? "literal" : undefined;
}

function kindInYaml(text: string, { before, after }: Around): Token["kind"] {
  if (text.startsWith("#")) return "comment";
  if (/^:(?:\s|$)/.test(after)) return "name";
  if (/^["']/.test(text)) return "string";
  const isWholeValue = /^[:-] $/.test(before.slice(-2)) && /^(?:\s*$|\s+#)/.test(after);
  return isWholeValue && LITERAL.test(text) ? "literal" : undefined;
}

/** The parser of YAML would hold up the page for seconds with a longer text. */
export const YAML_CHARACTERS_MAX = 200_000;

/**
 * The format of a value and its first syntax error, as a policy with `parse` would report it.
 * Undefined if it has none, or is no file. A key without the ending of a file goes by `language`.
 * Only JSON is checked above `YAML_CHARACTERS_MAX` bytes.
 */
export async function syntaxMistake(
  key: Uint8Array,
  value: Uint8Array,
  language: Language,
): Promise<{ readonly format: FileFormat; readonly cause: string } | undefined> {
  const format = fileFormatOf(bytesToAnyText(key)) ?? fileFormatOf(`.${language}`);
  if (!format || (format !== "JSON" && value.length > YAML_CHARACTERS_MAX)) return undefined;
  const cause = (await import("./parsers.ts")).syntaxErrorOf(value, format);
  return cause === undefined ? undefined : { format, cause };
}

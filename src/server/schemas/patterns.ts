/**
 * JSON Schema prescribes JavaScript's regular expressions, but generators pass on what a program in
 * Go, Rust or Python has. Without the flag `u`, JavaScript takes most of that as plain letters.
 */
import { Ajv } from "ajv";
import { RE2JS } from "re2js";

export interface Pattern {
  readonly test: (text: string) => boolean;
  /** What its author may not expect, in words that follow "the pattern". */
  readonly warning?: string | undefined;
}

/** ajv's own engine for patterns. It may backtrack, so `validator.ts` limits its CPU time. */
const { regExp } = new Ajv({ meta: false }).opts.code;

/** An escape, a class, or one character, as JavaScript divides a pattern. */
const TOKEN = /\\.|\[(?:\\.|[^\]\\])*\]?|./gs;
/** What JavaScript has only with the flag `u`. */
const NEEDS_UNICODE = /\\[pPu]\{|[\u{10000}-\u{10ffff}]/u;
/** What RE2 has, and JavaScript without the flag `u` takes for something else. */
const RE2_SYNTAX = /\\[AzQpP]|\\x\{|\[:\^?[a-z]{4,6}:\]/;
/** What some other language has, and JavaScript takes for plain characters. */
const OTHER_SYNTAX = /\\(?![bBcdDfknrsStuvwWx])[A-Za-z<>]|\\b\{|\{,\d{1,9}\}/;

/** Throws SyntaxError if neither JavaScript nor RE2 can read the pattern. */
export function patternOf(source: string): Pattern {
  // Without escaped backslashes, each backslash begins an escape.
  const bare = source.replaceAll("\\\\", "_");
  const tokens: string[] = bare.match(TOKEN) ?? [];
  const strict = inJavaScript(source, "u");
  if (!(strict instanceof Error)) return { ...strict, warning: misread(tokens.find(isOddClass)) };
  // zod passes on patterns that were written without the flag, such as `[\w-.]`.
  const lax = NEEDS_UNICODE.test(bare) ? strict : inJavaScript(source, "");
  const foreign = RE2_SYNTAX.exec(bare)?.[0];
  const re2 = lax instanceof Error || foreign !== undefined ? inRe2(source) : undefined;
  if (re2 !== undefined) return re2;
  if (lax instanceof Error) throw lax;
  const odd = foreign ?? OTHER_SYNTAX.exec(bare)?.[0] ?? tokens.find(isOddClass);
  const halves = tokens.some(countsCharacters) ? "counts an emoji as two characters" : undefined;
  return { ...lax, warning: misread(odd) ?? halves };
}

/** Whether a pattern has a class that is ASCII in JavaScript and Go, but not in Python and Rust. */
export function hasAsciiClass(source: string): boolean {
  return /\\[wdb]/i.test(source.replaceAll("\\\\", "_"));
}

function inJavaScript(source: string, flags: string): Pattern | Error {
  try {
    const expression = regExp(source, flags);
    // V8 finds that a pattern is too large only at its first match, and apart for texts of one and
    // of two bytes a character.
    for (const text of ["", "\u0100"]) expression.test(text);
    return { test: (text) => expression.test(text) };
  } catch (error) {
    return error as Error;
  }
}

function inRe2(source: string): Pattern | undefined {
  try {
    const expression = RE2JS.compile(source);
    const warning = "is not one of JavaScript, and is read as Go reads it";
    return { test: (text) => expression.matcher(text).find(), warning };
  } catch {
    return undefined;
  }
}

/** Other languages have operators and classes within a class, and take a first `]` as a member. */
function isOddClass(token: string, at: number, tokens: readonly string[]): boolean {
  if (!token.startsWith("[")) return false;
  const members = token.slice(1).replaceAll(/\\./gs, "_");
  if (members === "]" || /&&|--|~~/.test(members)) return true;
  const mayGoOn = members === "^]" || members.includes("[");
  return mayGoOn && tokens.includes("]", at);
}

/** Whether a token matches almost any character, and it matters how many. */
function countsCharacters(token: string, at: number, tokens: readonly string[]): boolean {
  return /^(?:\.|\\[SWD]|\[\^)/.test(token) && !/^[*+]/.test(tokens[at + 1] ?? "");
}

function misread(part: string | undefined): string | undefined {
  return part && `is read as JavaScript reads it, where ${part} differs from other languages`;
}

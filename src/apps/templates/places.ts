/**
 * Where a value may stand in a file. Quotes protect a value only if the file's reader takes them
 * for quotes, which depends on all text before them. So the finished file is split into tokens,
 * and each quoted value must begin one. The patterns know only syntax whose end is beyond doubt.
 * At anything else the splitting stops, and no quoted value may follow.
 */
import { SliceBudget, type Slices } from "../../common/base/index.ts";

const TOKEN_NANOSECONDS = 100;

/** The characters `[start, end)` of a file, which one expression of its template has written. */
export interface Span {
  readonly start: number;
  readonly end: number;
  /** The last filter of the expression; "" if it has none. */
  readonly filter: string;
}

export interface Misplaced<S extends Span> {
  readonly span: S;
  readonly cause: string;
}

const { raw } = String;
const either = (...patterns: string[]): string => `(?:${patterns.join("|")})`;
const tokens = (...patterns: string[]): RegExp => new RegExp(either(...patterns), "y");

const SINGLE_QUOTED = "'[^']*'";
const BACKQUOTED = raw`\x60[^\x60\\]*\x60`;
const PARAMETER = raw`\$(?:[\w@*#?$!-]|\{[^{}'"\\\x60(]*\}|(?=[ \t\n/|)]))`;
const ARITHMETIC = raw`\(\([^()'"\\\x60{]*\)\)`;
const shellString = (...expansions: string[]): string =>
  `"${either(raw`[^"\\$\x60]|\\[^]|\$(?=")`, PARAMETER, ...expansions)}*"`;
/** A `case`, a comment or a here-document could hide the end of a `$(…)` in double quotes. */
const HARMLESS = raw`(?!\bcase\b)[^'"\\$\x60<#()]|<(?!<)`;
const SUBSTITUTION = raw`\$\(${either(HARMLESS, PARAMETER, SINGLE_QUOTED, shellString())}*\)`;

/** POSIX.1-2024, Shell Command Language, §2.2 and §2.3. */
const SHELL = tokens(
  raw`[^'"\\$\x60<(#]+`,
  SINGLE_QUOTED,
  shellString(SUBSTITUTION, BACKQUOTED, raw`\$${ARITHMETIC}`),
  BACKQUOTED,
  PARAMETER,
  // Outside of quotes, a substitution has the syntax of the text around it.
  raw`\$(?=\()|${ARITHMETIC}|\((?![(\\])|<<<|<(?![<\\])`,
  // `#` begins a comment only at the start of a word.
  raw`\\\n(?!#)|\\[^\n]#*|(?<![^ \t\n;&|])#[^\n]*|(?<![()<>])#`,
);

const COMMENT = raw`(?<!\S)#[^\n]*`;
const STRING = raw`"(?:[^"\\]|\\[^])*"`;
/** A here-document would take the backslashes out of a value. `<<:` is YAML's merge key. */
const NO_HERE_DOCUMENT = "(?!<<[^:])";

/** A quote counts only at the start of a word (ngx_conf_read_token). */
const NGINX = tokens(
  raw`[ \t\r\n;{}]+|#[^\n]*|'(?:[^'\\]|\\[^])*'`,
  STRING,
  raw`(?!['"])(?:${NO_HERE_DOCUMENT}(?:\$\{|[^ \t\r\n;{\\]|\\[^]))+`,
);

/** What JSON, YAML and the languages that borrow JSON's strings have in common. */
const JSON_LIKE = tokens(
  raw`[\s,:=]+|[()[\]{}]|'[^']*'`,
  COMMENT,
  raw`(?!')(?:${NO_HERE_DOCUMENT}[^\s,:=()[\]{}"\\]|\\[^]|${STRING})+`,
);

const TOKENS = new Map(
  Object.entries({ shell: SHELL, nginx: NGINX, json: JSON_LIKE, yaml: JSON_LIKE }),
);

/** The first value that its place would not keep a value. The spans are in the file's order. */
export function* misplacedIn<S extends Span>(
  text: string,
  spans: Iterable<S>,
): Slices<Misplaced<S> | undefined> {
  const budget = new SliceBudget();
  const cursors = new Map([...TOKENS.values()].map((token) => [token, new Cursor(text, token)]));
  const delimiters = new Delimiters(text);
  for (const span of spans) {
    budget.spend(TOKEN_NANOSECONDS);
    if (budget.isSpent()) yield;
    const cursor = cursors.get(TOKENS.get(span.filter)!);
    if (cursor === undefined) {
      if (delimiters.touch(span)) return { span, cause: "the value would end a here-document" };
      continue;
    }
    while (cursor.end < span.start && cursor.next()) {
      budget.spend(TOKEN_NANOSECONDS);
      if (budget.isSpent()) yield;
    }
    if (cursor.end === span.start) cursor.end = span.end;
    else if (!cursor.isCommentAround(span)) return { span, cause: cursor.causeFor(span) };
  }
  return undefined;
}

/** Goes through the tokens of a file. */
class Cursor {
  /** The present token, or the text at which the splitting has stopped, begins here. */
  #start = 0;
  end = 0;
  readonly #text: string;
  readonly #token: RegExp;

  constructor(text: string, token: RegExp) {
    this.#text = text;
    this.#token = token;
  }

  next(): boolean {
    this.#token.lastIndex = this.#start = this.end;
    if (!this.#token.test(this.#text)) return false;
    this.end = this.#token.lastIndex;
    return true;
  }

  /** Only the shell's quotes hold a stored line end as it is, which would end a comment. */
  isCommentAround({ end, filter }: Span): boolean {
    return filter !== "shell" && this.#text[this.#start] === "#" && this.end >= end;
  }

  causeFor({ filter }: Span): string {
    const line = this.#text.slice(0, this.#start).split("\n").length;
    const advice = filter === "shell" ? "assign it to a variable before that" : "move it";
    return (
      `${filter} writes its own quotes, which may protect nothing after the quote, comment, ` +
      `here-document or word that begins in line ${line} of the result: ${advice}`
    );
  }
}

/** The lines that would end a here-document. Even a plain word can be one. */
class Delimiters {
  readonly #text: string;
  readonly #words: ReadonlySet<string>;
  /** The end of the line that was looked at last. */
  #lineEnd = -1;

  constructor(text: string) {
    const starts = text.matchAll(/<<-?[ \t]*([^\s;&|<>()]+)/g);
    this.#text = text;
    this.#words = new Set(Array.from(starts, ([, word]) => word!.replace(/['"\\]/g, "")));
  }

  /** Whether a value is a part of such a line. */
  touch({ start, filter }: Span): boolean {
    if (this.#words.size === 0 || filter === "raw" || start <= this.#lineEnd) return false;
    const [from, to] = [this.#text.lastIndexOf("\n", start - 1), this.#text.indexOf("\n", start)];
    this.#lineEnd = to < 0 ? this.#text.length : to;
    return this.#words.has(this.#text.slice(from + 1, this.#lineEnd).replace(/^\t+/, ""));
  }
}

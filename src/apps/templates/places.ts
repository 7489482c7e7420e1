/**
 * Where a value may stand in a file. Quotes protect a value only if the file's reader takes them
 * for quotes, which depends on all text before them. So the finished file is split into tokens,
 * and each quoted value must begin one. Where `tokens.ts` knows no token the splitting stops,
 * and no quoted value may follow.
 */
import { SliceBudget, type Slices } from "../../common/base/index.ts";
import { type Rule, TOKENS } from "./tokens.ts";

const TOKEN_NANOSECONDS = 100;
/** The word of a here-document is looked for in so many first characters of a line. */
const WORD_CHARACTERS_MAX = 64;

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

/**
 * The first value that its place would not keep a value. The spans are in the file's order. `kept`
 * names the quoting filters whose results `raw` may have written.
 */
export function* misplacedIn<S extends Span>(
  text: string,
  spans: Iterable<S>,
  kept: readonly string[],
): Slices<Misplaced<S> | undefined> {
  const budget = new SliceBudget();
  const cursors = new Map([...TOKENS.values()].map((token) => [token, new Cursor(text, token)]));
  const delimiters = new Delimiters(text);
  for (const span of spans) {
    budget.spend(TOKEN_NANOSECONDS);
    if (budget.isSpent()) yield;
    const isRaw = span.filter === "raw";
    if (!isRaw && !TOKENS.has(span.filter)) {
      if (delimiters.touch(span)) return { span, cause: "the value would end a here-document" };
      continue;
    }
    for (const filter of isRaw
      ? quotingIn(text.slice(span.start, span.end), kept)
      : [span.filter]) {
      const cursor = cursors.get(TOKENS.get(filter)!)!;
      while (cursor.end < span.start && cursor.next()) {
        budget.spend(TOKEN_NANOSECONDS);
        if (budget.isSpent()) yield;
      }
      const isPlaced = isRaw ? cursor.isUnquotedAt(span.start, filter) : cursor.pass(span);
      if (!isPlaced) return { span, cause: cursor.causeFor(filter) };
    }
  }
  return undefined;
}

/** Those of the filters whose quotation mark is in a text. */
function quotingIn(text: string, filters: readonly string[]): string[] {
  return filters.filter((filter) => text.includes(filter === "shell" ? "'" : '"'));
}

/** Goes through the tokens of a file. */
class Cursor {
  /** The present token, or the text at which the splitting has stopped, begins here. */
  #start = 0;
  end = 0;
  readonly #text: string;
  readonly #token: Rule;

  constructor(text: string, token: Rule) {
    this.#text = text;
    this.#token = token;
  }

  next(): boolean {
    this.#start = this.end;
    this.end = this.#token(this.#text, this.#start) ?? this.#start;
    return this.end > this.#start;
  }

  /** Goes past a quoted value. Returns whether its quotes count. An empty list writes nothing. */
  pass({ start, end, filter }: Span): boolean {
    if (this.end === start) {
      this.end = end;
      return true;
    }
    // Only the shell's quotes hold a stored line end as it is, which would end a comment.
    if (filter === "shell") return start === end;
    return this.#text[this.#start] === "#" && this.end >= end;
  }

  isUnquotedAt(at: number, filter: string): boolean {
    if (this.end <= at) return this.end === at;
    const before = this.#text.slice(this.#start, at);
    // Only the shell's quotes count in the middle of a word.
    if (filter === "nginx") return !/[^\s;{}]/.test(before);
    return !(filter === "shell" ? /['"`\\$<(#]/ : /[^\s,:=]/).test(before);
  }

  causeFor(filter: string): string {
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
    const starts = text.matchAll(/<<[-~]?[ \t]*([^\s;&|<>()]+)/g);
    this.#text = text;
    this.#words = new Set(Array.from(starts, ([, word]) => word!.replace(/['"\\]/g, "")));
  }

  /** Whether a value is a part of such a line. */
  touch({ start }: Span): boolean {
    if (this.#words.size === 0 || start <= this.#lineEnd) return false;
    const [from, to] = [this.#text.lastIndexOf("\n", start - 1), this.#text.indexOf("\n", start)];
    this.#lineEnd = to < 0 ? this.#text.length : to;
    const line = this.#text.slice(from + 1, this.#lineEnd).trimStart();
    // Within `$(…)`, bash also ends one at a line that only begins with the word.
    const longest = line.includes(")") ? Math.min(line.length, WORD_CHARACTERS_MAX) : 0;
    for (let end = 1; end <= longest; end++) if (this.#words.has(line.slice(0, end))) return true;
    return this.#words.has(line);
  }
}

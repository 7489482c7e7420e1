import type { Span } from "./span.ts";

/** dotenv also begins a line after the last two. */
const LINE_END = /[\r\n\u2028\u2029]/;
const AFTER_NAME = /(?<=^[ \t]*(?:export[ \t]+)?[\w.-]+[ \t]*=[ \t]*)/my;
const BEFORE_LINE_END = /[ \t]*(?:#|$)/my;
/** dotenv takes `NAME: value` for a variable, too, and lets line ends stand before a `=`. */
const SIGN = /=|:\s/;
/** A line that sets a variable, unless it could be the last line of Base64. */
const VARIABLE = /\n(?![ \t]*[A-Za-z\d]+==?(?:\r?\n|'$))[ \t]*(?:export[ \t]+)?[\w.%-]+[ \t]*=/;
/** Node.js drops this character, even within a name, and dotenv takes it for a line end. */
const LONE_CR = /\r(?!\n)/;
/** dotenv takes a backslash before a closing quote for an escape, and reads on. */
const ESCAPED_END = /\\["']$/;
const VARIABLE_WITH_ESCAPED_END =
  /^[\w \t.-]+=.*\\["'](?:[ \t]*$|[ \t]+#)|^[^#\r\n\u2028\u2029]*\\'[ \t]*(?:#|$)/m;

/**
 * Reads a `.env` file as other programs than a shell do. Node.js and the package dotenv know quotes
 * only around a variable's whole value, and not `'\''`. Docker's `--env-file` knows none.
 */
export class EnvFile {
  readonly #text: string;
  /** From here on, dotenv may be within the quotes of an earlier variable. */
  #doubtfulFrom: number;

  constructor(text: string) {
    this.#text = text;
    this.#doubtfulFrom = VARIABLE_WITH_ESCAPED_END.exec(text)?.index ?? Infinity;
  }

  /** Whether a reader may take a further line for a variable. Takes values in the file's order. */
  mayAddVariable(span: Span): boolean {
    const value = this.#text.slice(span.start, span.end);
    if (ESCAPED_END.test(value)) this.#doubtfulFrom = Math.min(this.#doubtfulFrom, span.start);
    const at = span.filter === "shell" ? value.search(LINE_END) : -1;
    if (at < 0) return false;
    const isClear = this.#keepsQuotes(span) && !LONE_CR.test(value);
    return (isClear ? VARIABLE : SIGN).test(value.slice(at));
  }

  #keepsQuotes({ start, end }: Span): boolean {
    if (this.#doubtfulFrom < end || this.#text.indexOf("'", start + 1) !== end - 1) return false;
    [AFTER_NAME.lastIndex, BEFORE_LINE_END.lastIndex] = [start, end];
    return AFTER_NAME.test(this.#text) && BEFORE_LINE_END.test(this.#text);
  }
}

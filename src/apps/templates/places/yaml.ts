import { CST, Lexer } from "yaml";
import type { Slices } from "../../../common/base/index.ts";
import { Cursor } from "./cursor.ts";
import type { Span } from "./span.ts";

/** Without these, a value ends no scalar (YAML 1.2, §7.3.3). The lexer is slow, and need not run. */
const INDICATOR = /[,#[\]{}\\]|:(?:\s|$)/;
const LIST_END = /\s*\]/y;
const MARKS: ReadonlySet<string> = new Set([CST.DOCUMENT, CST.FLOW_END, CST.SCALAR]);
const SPACE_OR_COMMENT = /^(?:#|\s*$)/;

/** Reads a file of YAML, in which quotes count only at the start of a scalar. */
export class YamlFile {
  readonly #text: string;
  readonly #lexer: Iterator<string>;
  readonly #tokens: Cursor;
  /** The last two tokens that are neither white space nor a comment. */
  #previous = "";
  #last = "";

  constructor(text: string) {
    this.#text = text;
    this.#lexer = new Lexer().lex(text);
    this.#tokens = new Cursor(text, (_, at) => this.#nextEnd(at));
  }

  /** Whether a value is a node of its own, or stays within one. Takes values in the file's order. */
  *keepsWhole({ start, end, filter }: Span): Slices<boolean> {
    if (!INDICATOR.test(this.#text.slice(start, end))) return true;
    const tokens = this.#tokens;
    yield* tokens.reach(start + 1);
    if (tokens.end >= end) return true;
    if (tokens.start < start) return false;
    if (filter === "json" || filter === "yaml") return true;
    if (filter === "shell" || filter === "escape") return false;
    // A plain value may be all the items of a list, as in `[{{ keys.hosts }}]`.
    LIST_END.lastIndex = end;
    return this.#previous === "[" && LIST_END.test(this.#text);
  }

  /** The end of the token that begins at `at`. Each token must be asked for in turn. */
  #nextEnd(at: number): number | undefined {
    for (let next = this.#lexer.next(); next.done !== true; next = this.#lexer.next()) {
      const token = next.value;
      // The lexer adds these marks, which are not in the text.
      if (token === "" || MARKS.has(token)) continue;
      if (!SPACE_OR_COMMENT.test(token)) [this.#previous, this.#last] = [this.#last, token];
      return at + token.length;
    }
    return undefined;
  }
}

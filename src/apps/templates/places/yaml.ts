import { CST, Lexer } from "yaml";
import type { Slices } from "../../../common/base/index.ts";
import { Cursor } from "./cursor.ts";
import type { Span } from "./span.ts";
import type { Rule } from "./tokens.ts";

/** Without these, a value ends no scalar (YAML 1.2, §7.3.3). The lexer is slow, and need not run. */
const INDICATOR = /[,#[\]{}\\]|:(?:\s|$)/;
const LIST_START = /(?<=\[\s*)/y;
const LIST_END = /\s*\]/y;
const MARKS: ReadonlySet<string> = new Set([CST.DOCUMENT, CST.FLOW_END, CST.SCALAR]);

/** Reads a file of YAML, in which quotes count only at the start of a scalar. */
export class YamlFile {
  readonly #text: string;
  readonly #tokens: Cursor;

  constructor(text: string) {
    this.#text = text;
    this.#tokens = new Cursor(text, tokensOf(text));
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
    [LIST_START.lastIndex, LIST_END.lastIndex] = [start, end];
    return LIST_START.test(this.#text) && LIST_END.test(this.#text);
  }
}

/** A rule that must be asked for each token in turn. */
function tokensOf(text: string): Rule {
  const tokens = new Lexer().lex(text);
  return (_, at) => {
    for (let next = tokens.next(); next.done !== true; next = tokens.next()) {
      // The lexer adds these marks, which are not in the text.
      if (next.value !== "" && !MARKS.has(next.value)) return at + next.value.length;
    }
    return undefined;
  };
}

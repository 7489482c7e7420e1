import type { Span } from "./span.ts";
import { lineEndAt } from "./tokens.ts";

const OPERATOR = /(?<!<)<<(?!<)[-~]?[ \t]*((?:'[^'\n]*'|"[^"\n]*"|[^\s;&|<>()])+)/g;
/** The word is looked for in so many first characters of a line. */
const WORD_CHARACTERS_MAX = 64;

/**
 * The here-documents that a text may hold. A script can be a part of YAML or of any other format,
 * so these rules need no tokens, and take too much for a here-document rather than too little.
 */
export class HereDocuments {
  readonly #text: string;
  readonly #words: ReadonlySet<string>;
  /** All here-documents whose words have no quotes lie in `[from, to)`. */
  readonly #from: number;
  readonly #to: number;
  /** The end of the line that was looked at last. */
  #lineEnd = -1;

  /**
   * `typed` has the words of the whole template: the text may be a `capture`, which the template
   * later writes into a here-document.
   */
  constructor(text: string, typed: ReadonlySet<string>) {
    this.#text = text;
    this.#words = new Set(
      [...typed, ...hereWordsIn(text)].map((word) => word.replace(/['"\\]/g, "")),
    );
    // `<<: *a` merges maps of YAML, and `1 << 20` is a shift unless a line begins with 20.
    const bare = [...typed].filter((word) => !/^:|['"\\]/.test(word));
    const ends = bare.map((word) => text.lastIndexOf(/^\d/.test(word) ? `\n${word}` : word));
    this.#from = text.indexOf("<<");
    this.#to = ends.reduce((a, b) => Math.max(a, b), -1);
  }

  /** Whether a shell may take backslashes out of a value, and run what it has in backquotes. */
  mayExpand({ start }: Span): boolean {
    return this.#from >= 0 && this.#from < start && start < this.#to;
  }

  /** Whether a value is a part of a line that would end one. Takes values in the text's order. */
  mayEndAt({ start }: Span): boolean {
    if (this.#words.size === 0 || start <= this.#lineEnd) return false;
    const from = start === 0 ? 0 : this.#text.lastIndexOf("\n", start - 1) + 1;
    this.#lineEnd = lineEndAt(this.#text, start);
    const line = this.#text.slice(from, this.#lineEnd).trimStart();
    // Within `$(…)`, bash also ends one at a line that only begins with the word.
    const longest = line.includes(")") ? Math.min(line.length, WORD_CHARACTERS_MAX) : 0;
    for (let end = 1; end <= longest; end++) if (this.#words.has(line.slice(0, end))) return true;
    return this.#words.has(line);
  }
}

/** The words behind each `<<`, with their quotes. */
export function hereWordsIn(text: string): Set<string> {
  return new Set(Array.from(text.matchAll(OPERATOR), ([, word]) => word!));
}

import { SliceBudget, type Slices } from "../../../common/base/index.ts";
import type { Span } from "./span.ts";
import type { Rule } from "./tokens.ts";

const TOKEN_NANOSECONDS = 100;

/** Goes forward through the tokens of a text. It stays where its rule knows no token. */
export class Cursor {
  /** The present token is `[start, end)`. It is empty if the cursor is stuck. */
  start: number;
  end: number;
  readonly #text: string;
  readonly #token: Rule;
  readonly #budget = new SliceBudget();
  #isStuck = false;

  constructor(text: string, token: Rule, from = 0) {
    this.#text = text;
    this.#token = token;
    this.start = this.end = from;
  }

  /** Goes to the token that holds the character before `at`. */
  *reach(at: number): Slices<void> {
    while (this.end < at && !this.#isStuck) {
      this.start = this.end;
      this.end = this.#token(this.#text, this.start) ?? this.start;
      this.#isStuck = this.end === this.start;
      this.#budget.spend(TOKEN_NANOSECONDS);
      if (this.#budget.isSpent()) yield;
    }
  }

  /** Goes past a quoted value that it has reached, if the value begins a token: its quotes count. */
  pass({ start, end }: Span): boolean {
    if (this.end !== start) return false;
    this.start = this.end = end;
    return true;
  }

  /** Whether the present token goes on until `end`, and begins as a sticky pattern says. */
  holds(beginning: RegExp, end: number): boolean {
    beginning.lastIndex = this.start;
    return this.end >= end && beginning.test(this.#text);
  }

  /** For an error: the text that keeps a value from beginning a token. */
  describe(): string {
    const line = this.#text.slice(0, this.start).split("\n").length;
    return `the quote, comment, here-document or word that begins in line ${line} of the result`;
  }
}

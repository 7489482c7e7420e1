import type { Slices } from "../../../common/base/index.ts";
import { Cursor } from "./cursor.ts";
import type { Span } from "./span.ts";
import { documentStartOf, EXPANDED_TEXT, SHELL } from "./tokens.ts";

/** Single quotes, a comment, or a here-document whose word has quotes. */
const LITERAL = /['#]|<<-?[ \t]*['"\\]/y;
/** Double quotes, or any other here-document. */
const EXPANDED = /"|<</y;
const NO_EXPANSION = /[^$`]/y;

/** Reads a script as a shell does, for values that were quoted for another format. */
export class Script {
  readonly #text: string;
  readonly #tokens: Cursor;
  /** The text in one token. That of a here-document begins after the operator's line. */
  #inner: { readonly token: number; readonly from: number; readonly cursor: Cursor } | undefined;

  constructor(text: string) {
    this.#text = text;
    this.#tokens = new Cursor(text, SHELL);
  }

  /** Whether a shell takes all of a value for text. Takes values in the script's order. */
  *takesAsText(span: Span): Slices<boolean> {
    const [tokens, value] = [this.#tokens, this.#text.slice(span.start, span.end)];
    yield* tokens.reach(span.start);
    if (value.startsWith('"') && tokens.pass(span)) return !value.includes("`");
    if (this.#inner?.token !== tokens.start) this.#enter(tokens.start);
    const { from, cursor } = this.#inner!;
    if (span.start <= from) return false;
    if (tokens.holds(LITERAL, span.end)) return true;
    if (!tokens.holds(EXPANDED, span.end) || /`|\\\\/.test(value)) return false;
    yield* cursor.reach(span.start + 1);
    return cursor.holds(NO_EXPANSION, span.start + 1);
  }

  /** For an error about the last value. */
  describe(): string {
    return this.#tokens.describe();
  }

  #enter(token: number): void {
    const from = documentStartOf(this.#text, token) ?? token;
    this.#inner = { token, from, cursor: new Cursor(this.#text, EXPANDED_TEXT, from) };
  }
}

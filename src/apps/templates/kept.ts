/**
 * Quoted values that a template keeps in a variable or passes to further filters, and then writes
 * with `raw`. Liquid's filters take and return plain strings, so a text is known by its content.
 */
import type { Context } from "liquidjs";
import { ADRIFT, type Span } from "./places/span.ts";
import { isPlain, isQuoting } from "./quoting.ts";

/** A string of `shell`, or of the other filters. No match begins at an escaped quote. */
const STRING = /(?<!\\'?)'[^']*'(?:\\''[^']*')*|(?<!\\)"[^"\\]*(?:\\.[^"\\]*)*"/g;

/** A text in which a filter has changed a quoted value, or from which it has cut one. */
const BROKEN = "broken";

/** Each text has its own list, so a text that grows in a loop needs far more than its last one. */
const SPANS_MAX = 2 ** 22;

/** The texts of one rendering that hold quoted values. */
export class Kept {
  readonly #texts = new Map<string, readonly Span[] | typeof BROKEN>();
  #spanCount = 0;

  /** Only a template that has `raw` needs this. */
  static startIn(context: Context): void {
    context.setRegister("kept", new Kept());
  }

  /** Undefined in any other template. */
  static of(context: Context): Kept | undefined {
    return context.getRegister("kept") as Kept | undefined;
  }

  /** Notes the values in a text. Empty ones could multiply without the text growing. */
  add(text: string, spans: readonly Span[]): void {
    const filled = spans.filter(({ start, end }) => start < end);
    this.#spanCount += filled.length;
    if (this.#spanCount > SPANS_MAX)
      throw new Error(`the template's variables would hold more than ${SPANS_MAX} values`);
    if (filled.length > 0) this.#texts.set(text, filled);
  }

  /** Finds the quoted values of a filter's input and arguments again in its result. */
  follow(filter: string, inputs: readonly unknown[], result: unknown): void {
    const [input, argument] = inputs;
    // A list that is made of a list has no new texts, and neither has one of its ends.
    if (Array.isArray(input) && (Array.isArray(result) || /^(?:first|last)$/.test(filter))) return;
    if (
      typeof input === "string" &&
      (typeof argument === "string" || typeof argument === "number")
    ) {
      if (filter === "append") return this.#join(input, String(argument));
      if (filter === "prepend") return this.#join(String(argument), input);
    }
    const outputs = textsIn([result]);
    if (outputs.length === 0) return;
    // A filter such as `default` or `sort` only picks from what it gets.
    const unchanged = new Set(textsIn(inputs));
    const made = outputs.filter((text) => !unchanged.has(text));
    if (made.length === 0) return;
    this.#findQuoted(filter, inputs, made);
    if ([...unchanged].some((text) => this.#hasEscaped(text))) this.#setAdrift(made);
  }

  /** The quoted values in a text that `raw` writes. Throws if a filter has broken their quotes. */
  spansIn(text: string): readonly Span[] {
    const spans = this.#texts.get(text) ?? [];
    if (spans !== BROKEN) return spans;
    throw new Error("a filter has changed a value after it was quoted: quote last");
  }

  #findQuoted(filter: string, inputs: readonly unknown[], made: readonly string[]): void {
    const groups = inputs.map((each) => textsIn([each]).filter((text) => this.#hasQuotes(text)));
    const sources = groups.filter((texts) => texts.length > 0);
    if (sources.length === 0) return;
    const strings = new Strings();
    for (const text of sources.flat()) strings.expect(text, this.#texts.get(text)!);
    const spans = made.map((text) => strings.findIn(text));
    // `replace` could cut a value out of its input, and put in a copy from an argument.
    const areWhole = strings.areWhole(sources.length === 1 || filter === "join");
    for (const [i, text] of made.entries()) {
      if (areWhole) this.add(text, spans[i]!);
      else if (!isPlain(text)) this.#texts.set(text, BROKEN);
    }
  }

  #hasQuotes(text: string): boolean {
    const spans = this.#texts.get(text) ?? [];
    return spans === BROKEN || spans.some(({ filter }) => isQuoting(filter));
  }

  /** Whether a text has a value of `escape` that is more than a plain word. */
  #hasEscaped(text: string): boolean {
    const spans = this.#texts.get(text) ?? [];
    const isEscaped = ({ start, end, filter }: Span): boolean =>
      filter === ADRIFT || (filter === "escape" && !isPlain(text.slice(start, end)));
    return spans !== BROKEN && spans.some(isEscaped);
  }

  #setAdrift(texts: readonly string[]): void {
    for (const text of texts) {
      const spans = this.#texts.get(text) ?? [];
      if (spans === BROKEN || spans[0]?.filter === ADRIFT || isPlain(text)) continue;
      this.add(text, [{ start: 0, end: 1, filter: ADRIFT }, ...spans]);
    }
  }

  /** Needs no search, so a text can grow by one value in each round of a loop. */
  #join(first: string, second: string): void {
    const [before, after] = [this.#texts.get(first) ?? [], this.#texts.get(second) ?? []];
    if (before === BROKEN || after === BROKEN) this.#texts.set(first + second, BROKEN);
    else if (before.length + after.length > 0) {
      const by = first.length;
      const moved = after.map(({ start, end, filter }) => ({
        start: start + by,
        end: end + by,
        filter,
      }));
      this.add(first + second, before.concat(moved));
    }
  }
}

/** The quoted strings that went into a filter. */
class Strings {
  /** For each string, its filter and how many of its copies are still to be found. */
  readonly #strings = new Map<string, { readonly filter: string; missing: number }>();
  #isBroken = false;

  expect(text: string, spans: readonly Span[] | typeof BROKEN): void {
    this.#isBroken ||= spans === BROKEN;
    for (const { start, end, filter } of spans === BROKEN ? [] : spans) {
      for (const [string] of text.slice(start, end).matchAll(STRING)) {
        const missing = (this.#strings.get(string)?.missing ?? 0) + 1;
        this.#strings.set(string, { filter, missing });
      }
    }
  }

  findIn(text: string): Span[] {
    const spans: Span[] = [];
    STRING.lastIndex = 0;
    for (let match; (match = STRING.exec(text)) !== null; ) {
      const expected = this.#strings.get(match[0]);
      // An unknown match may have ended at the first quote of a known string.
      if (expected === undefined) STRING.lastIndex = match.index + 1;
      else {
        expected.missing--;
        spans.push({ start: match.index, end: STRING.lastIndex, filter: expected.filter });
      }
    }
    return spans;
  }

  /** A plain value may lose its quotes. Without `canCount`, a match may be a copy. */
  areWhole(canCount: boolean): boolean {
    const isLost = ([string, { missing }]: [string, { missing: number }]): boolean =>
      (missing > 0 || !canCount) && !isPlain(string.slice(1, -1));
    return !this.#isBroken && ![...this.#strings].some(isLost);
  }
}

function textsIn(values: readonly unknown[]): string[] {
  return values.flat(Infinity).filter((value) => typeof value === "string");
}

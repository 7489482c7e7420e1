import type { Emitter } from "liquidjs";
import type { Slices } from "../../common/base/index.ts";
import { checkPlaces, type Origin } from "./places/check.ts";
import type { Source, Span, Written } from "./places/span.ts";

const CHARACTERS_MAX = 2 ** 23;
const VALUES_MAX = 2 ** 20;
const PIECES_PER_CHUNK = 256;

/**
 * The text of a file or of a `capture`, with the places of the values in it. It keeps no object for
 * a single value: the garbage collector would copy them all, which took a third of the time.
 */
export class Output implements Emitter {
  /** The text without its latest pieces. */
  buffer = "";
  readonly origin: Origin;
  readonly #pieces: string[] = [];
  #length = 0;
  /** These three have an item for each value. */
  readonly #sources: Source[] = [];
  readonly #starts: number[] = [];
  readonly #ends: number[] = [];

  constructor(origin: Origin) {
    this.origin = origin;
  }

  write(text: string): void {
    this.#length += text.length;
    if (this.#length > CHARACTERS_MAX) throw tooMany(CHARACTERS_MAX, "characters");
    if (this.#pieces.push(text) === PIECES_PER_CHUNK) this.#flush();
  }

  writeValue(text: string, source: Source): void {
    this.#mark(0, text.length, source);
    this.write(text);
  }

  /** Writes a text that holds values at these places. */
  writeKept(text: string, spans: readonly Span[], { part }: Source): void {
    for (const { start, end, filter } of spans) this.#mark(start, end, { part, filter });
    this.write(text);
  }

  /** The whole text. Throws if a value stands where it could become more than a value. */
  *checked(): Slices<string> {
    this.#flush();
    yield* checkPlaces(this.buffer, this.values(), this.origin);
    return this.buffer;
  }

  *values(): Generator<Written> {
    for (let i = 0; i < this.#sources.length; i++) {
      const { part, filter } = this.#sources[i]!;
      yield { start: this.#starts[i]!, end: this.#ends[i]!, part, filter };
    }
  }

  /** Notes a value in the text that is written next. */
  #mark(start: number, end: number, source: Source): void {
    if (this.#sources.push(source) > VALUES_MAX) throw tooMany(VALUES_MAX, "values");
    this.#starts.push(this.#length + start);
    this.#ends.push(this.#length + end);
  }

  #flush(): void {
    this.buffer += this.#pieces.splice(0).join("");
  }
}

function tooMany(limit: number, things: string): Error {
  return new Error(`the file would have more than ${limit} ${things}`);
}

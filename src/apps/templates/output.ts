import { type Emitter, RenderError, type Template as Part } from "liquidjs";
import type { Slices } from "../../common/base/index.ts";
import { misplacedIn, type Span } from "./places.ts";

const CHARACTERS_MAX = 2 ** 23;
const VALUES_MAX = 2 ** 20;
const PIECES_PER_CHUNK = 256;

/** An expression of a template that writes into the file. */
export interface Source {
  readonly part: Part;
  /** Its last filter; "" if it has none. */
  readonly filter: string;
}

/**
 * The text of a file or of a `capture`, with the places of the values in it. It keeps no object for
 * a single value: the garbage collector would copy them all, which took a third of the time.
 */
export class Output implements Emitter {
  /** The text without its latest pieces. */
  buffer = "";
  /** The quoting filters whose results the template keeps for later. */
  readonly kept: readonly string[];
  readonly #pieces: string[] = [];
  #length = 0;
  /** These three have an item for each value. */
  readonly #sources: Source[] = [];
  readonly #starts: number[] = [];
  readonly #ends: number[] = [];

  constructor(kept: readonly string[] = []) {
    this.kept = kept;
  }

  write(text: string): void {
    this.#length += text.length;
    if (this.#length > CHARACTERS_MAX) throw tooMany(CHARACTERS_MAX, "characters");
    if (this.#pieces.push(text) === PIECES_PER_CHUNK) this.#flush();
  }

  writeValue(text: string, source: Source): void {
    if (this.#sources.push(source) > VALUES_MAX) throw tooMany(VALUES_MAX, "values");
    this.#starts.push(this.#length);
    this.write(text);
    this.#ends.push(this.#length);
  }

  /** The whole text. Throws if a value stands where it could become more than a value. */
  *checked(): Slices<string> {
    this.#flush();
    const misplaced = yield* misplacedIn(this.buffer, this.#spans(), this.kept);
    if (misplaced === undefined) return this.buffer;
    throw new RenderError(new Error(misplaced.cause), misplaced.span.part);
  }

  #flush(): void {
    this.buffer += this.#pieces.splice(0).join("");
  }

  *#spans(): Generator<Span & Source> {
    for (let i = 0; i < this.#sources.length; i++) {
      const { part, filter } = this.#sources[i]!;
      yield { start: this.#starts[i]!, end: this.#ends[i]!, part, filter };
    }
  }
}

function tooMany(limit: number, things: string): Error {
  return new Error(`the file would have more than ${limit} ${things}`);
}

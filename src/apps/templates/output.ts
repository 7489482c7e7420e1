import { type Emitter, RenderError, type Template as Part } from "liquidjs";
import type { Slices } from "../../common/base/index.ts";
import { misplacedIn, type Span } from "./places.ts";

const CHARACTERS_MAX = 2 ** 23;
const VALUES_MAX = 2 ** 20;

/** The text of one expression. `Output` sets its place. */
export class Written implements Span {
  start = 0;
  end = 0;
  readonly text: string;
  readonly filter: string;
  readonly part: Part;

  constructor(text: string, filter: string, part: Part) {
    this.text = text;
    this.filter = filter;
    this.part = part;
  }
}

/** The text of a file or of a `capture`, with the places of the values in it. */
export class Output implements Emitter {
  buffer = "";
  readonly #values: Written[] = [];

  write(piece: string | Written): void {
    if (typeof piece === "string") this.buffer += piece;
    else {
      piece.start = this.buffer.length;
      this.buffer += piece.text;
      piece.end = this.buffer.length;
      this.#values.push(piece);
    }
    if (this.#values.length > VALUES_MAX)
      throw new Error(`the file would have more than ${VALUES_MAX} values`);
    if (this.buffer.length <= CHARACTERS_MAX) return;
    throw new Error(`the file would have more than ${CHARACTERS_MAX} characters`);
  }

  /** The whole text. Throws if a value stands where it could become more than a value. */
  *checked(): Slices<string> {
    const misplaced = yield* misplacedIn(this.buffer, this.#values);
    if (misplaced === undefined) return this.buffer;
    throw new RenderError(new Error(misplaced.cause), misplaced.span.part);
  }
}

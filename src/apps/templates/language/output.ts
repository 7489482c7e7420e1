import type { Emitter } from "liquidjs";

const CHARACTERS_MAX = 2 ** 23;
const PIECES_PER_CHUNK = 256;

/** The text of a file or of a `capture`. Joined pieces leave the garbage collector less to copy. */
export class Output implements Emitter {
  readonly #pieces: string[] = [];
  #chunks = "";
  #length = 0;

  get buffer(): string {
    return this.#chunks + this.#pieces.join("");
  }

  write(text: string): void {
    this.#length += text.length;
    if (this.#length > CHARACTERS_MAX) {
      throw new Error(`the file would have more than ${CHARACTERS_MAX} characters`);
    }
    if (this.#pieces.push(text) === PIECES_PER_CHUNK) {
      this.#chunks += this.#pieces.splice(0).join("");
    }
  }
}

import { bytesAsText, EXIT, Exit, type Io } from "../../common/command-line/index.ts";
import { overLimit } from "./input.ts";

/**
 * Reads standard input line by line, without the newlines. A byte that is not UTF-8 becomes a lone
 * surrogate, which `argBytes` turns back into the byte. After `bytesMax` bytes in all, reading
 * throws `Exit`.
 */
export class LineReader {
  readonly #chunks: AsyncIterator<string | Buffer>;
  /** Input that was read and not returned. Only the last part can have a newline. */
  #parts: Buffer[] = [];
  readonly #bytesMax: number;
  #bytesRead = 0;

  constructor(io: Io, bytesMax: number) {
    this.#chunks = io.stdin[Symbol.asyncIterator]();
    this.#bytesMax = bytesMax;
  }

  /**
   * The next line, or undefined at the end of the input. A last line without a newline is not
   * returned; `lastOrNext` returns it.
   */
  async next(): Promise<string | undefined> {
    while (!this.#parts.at(-1)?.includes(0x0a)) {
      const chunk = await this.#chunks.next();
      if (chunk.done === true) return undefined;
      this.#parts.push(Buffer.from(chunk.value));
      this.#bytesRead += this.#parts.at(-1)!.length;
      if (this.#bytesRead > this.#bytesMax)
        throw new Exit(EXIT.invalidInput, overLimit("standard input", this.#bytesMax));
    }
    const last = this.#parts.pop()!;
    const end = last.indexOf(0x0a);
    const line = Buffer.concat([...this.#parts, last.subarray(0, end)]);
    this.#parts = [last.subarray(end + 1)];
    return bytesAsText(line);
  }

  /** The next line, even a last one without a newline. Returns "" if no input is left. */
  async lastOrNext(): Promise<string> {
    return (await this.next()) ?? bytesAsText(Buffer.concat(this.#parts.splice(0)));
  }
}

/** Whether a typed line confirms a question that ends in `[y/N]`. */
export const isYes = (line: string): boolean => /^\s*y(es)?\s*$/i.test(line);

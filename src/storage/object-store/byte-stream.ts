import { concatBytes, EMPTY_BYTES } from "../../common/base/index.ts";

/** Bytes in pieces of any size. A piece does not change after it was handed over. */
export type Chunks = AsyncIterable<Uint8Array>;

/** Reads chunks in sizes of the reader's choice. A reader that stops early must call `close`. */
export class ByteStream {
  readonly #source: AsyncIterator<Uint8Array>;
  #unread = EMPTY_BYTES;

  constructor(chunks: Chunks) {
    this.#source = chunks[Symbol.asyncIterator]();
  }

  async isOver(): Promise<boolean> {
    while (this.#unread.length === 0) {
      const next = await this.#source.next();
      if (next.done === true) return true;
      this.#unread = next.value;
    }
    return false;
  }

  /** The next `count` bytes; fewer only at the end. */
  async take(count: number): Promise<Uint8Array> {
    const chunks: Uint8Array[] = [];
    for (let left = count; left > 0 && !(await this.isOver()); left -= chunks.at(-1)!.length) {
      chunks.push(this.#unread.subarray(0, left));
      this.#unread = this.#unread.subarray(left);
    }
    return chunks.length === 1 ? chunks[0]! : concatBytes(chunks);
  }

  /** Copies the next bytes into `buffer`, and returns the part of it that they fill. */
  async fill(buffer: Uint8Array): Promise<Uint8Array> {
    let at = 0;
    while (at < buffer.length && !(await this.isOver())) {
      const chunk = await this.take(Math.min(buffer.length - at, this.#unread.length));
      buffer.set(chunk, at);
      at += chunk.length;
    }
    return buffer.subarray(0, at);
  }

  async *rest(): Chunks {
    try {
      while (!(await this.isOver())) yield await this.take(this.#unread.length);
    } finally {
      await this.close();
    }
  }

  async close(): Promise<void> {
    await this.#source.return?.();
  }
}

/** Bytes of lines that may wait for a slow reader. Further lines are lost, and counted. */
const WAITING_BYTES_MAX = 1024 * 1024;
/** Bytes that are written in one call. */
const CHUNK_BYTES = 64 * 1024;

/** Lines that wait to be written, up to a limit. */
export class PendingLines {
  #chunks: Buffer[] = [];
  #bytes = 0;
  #lost = 0;

  get isEmpty(): boolean {
    return this.#bytes === 0;
  }

  add(line: string): void {
    const chunk = Buffer.from(line);
    if (this.#bytes + chunk.length > WAITING_BYTES_MAX) {
      this.#lost++;
      return;
    }
    this.#chunks.push(chunk);
    this.#bytes += chunk.length;
  }

  /** Takes the oldest lines, about `CHUNK_BYTES` of them. */
  take(): Buffer {
    let bytes = 0;
    let count = 0;
    while (count < this.#chunks.length && bytes < CHUNK_BYTES) {
      bytes += this.#chunks[count++]!.length;
    }
    const taken = Buffer.concat(this.#chunks.splice(0, count));
    this.#bytes -= taken.length;
    return taken;
  }

  putBack(rest: Buffer): void {
    this.#chunks.unshift(rest);
    this.#bytes += rest.length;
  }

  /** Adds to the count of lost lines, for lines that the sink could not write. */
  lose(lines: number): void {
    this.#lost += lines;
  }

  /** Returns how many lines were lost since the last call. */
  takeLost(): number {
    const lost = this.#lost;
    this.#lost = 0;
    return lost;
  }
}

/** Bytes of lines that may wait for a slow reader. Further lines are lost, and counted. */
const WAITING_BYTES_MAX = 1024 * 1024;
/** Bytes that are written in one call. */
const CHUNK_BYTES = 64 * 1024;

export const NEWLINE = 0x0a;

export function countLines(bytes: Buffer): number {
  let count = 0;
  for (let at = bytes.indexOf(NEWLINE); at >= 0; at = bytes.indexOf(NEWLINE, at + 1)) count++;
  return count;
}

/** Lines that wait to be written, up to a limit. */
export class PendingLines {
  #chunks: Buffer[] = [];
  #bytes = 0;
  #lost = 0;
  /** The batch that is not written yet, with the lines that writes have failed on since it came. */
  #batch: { readonly done: (lost: number) => void; lost: number } | undefined;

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

  /** Adds lines whatever the limit. `settle` calls `done`. Only one batch may wait at a time. */
  addBatch(lines: readonly string[], done: (lost: number) => void): void {
    const chunk = Buffer.from(lines.join(""));
    this.#chunks.push(chunk);
    this.#bytes += chunk.length;
    this.#batch = { done, lost: 0 };
  }

  /** Notes lines that a write has failed on, for the batch. */
  failed(lines: number): void {
    if (this.#batch !== undefined) this.#batch.lost += lines;
  }

  /** Call when every line was written or has failed. */
  settle(): void {
    const batch = this.#batch;
    this.#batch = undefined;
    batch?.done(batch.lost);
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

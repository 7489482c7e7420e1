import { allocBytes, EMPTY_BYTES, spareMemory } from "../../common/base/index.ts";
import type { OutputBuffer } from "./output.ts";

/** Short messages of a slow stream share buffers of this size. */
export const PIECE_BYTES = 4096;

/**
 * Who owns a piece's bytes. The queue owns those that it has "copied" or was given ("owned",
 * "recycled"), and gives a "recycled" buffer to `spareMemory` once it is sent. The caller owns
 * "lent" bytes, which are valid for one call only.
 */
type Source = "copied" | "owned" | "recycled" | "lent";

class Piece {
  readonly bytes: Uint8Array;
  readonly source: Source;
  /**
   * The bytes to send are `bytes[start, end)`. If they were copied, the rest of the buffer is free.
   */
  start: number;
  end: number;

  constructor(bytes: Uint8Array, source: Source, end: number) {
    this.bytes = bytes;
    this.source = source;
    this.start = 0;
    this.end = end;
  }
}

const SENT = new Piece(EMPTY_BYTES, "owned", 0);

/** The bytes of one stream that wait until the peer grants more. */
export class SendQueue {
  readonly #pieces: Piece[] = [];
  #first = 0;
  bytes = 0;

  /** Queues a copy. */
  push(source: Uint8Array): void {
    if (source.length === 0) return;
    let last = this.#pieces.at(-1);
    if (last?.source !== "copied" || last.bytes.length - last.end < source.length) {
      last = new Piece(allocBytes(Math.max(source.length, PIECE_BYTES)), "copied", 0);
      this.#pieces.push(last);
    }
    last.bytes.set(source, last.end);
    last.end += source.length;
    this.bytes += source.length;
  }

  /** Queues bytes without a copy. They must not change while they are queued. */
  pushUncopied(bytes: Uint8Array, source: Exclude<Source, "copied">): void {
    if (bytes.length === 0) return;
    this.#pieces.push(new Piece(bytes, source, bytes.length));
    this.bytes += bytes.length;
  }

  /** Copies lent bytes that are still queued, because the caller reuses them. */
  returnLent(): void {
    for (let i = this.#first; i < this.#pieces.length; i++) {
      const piece = this.#pieces[i]!;
      if (piece.source !== "lent") continue;
      const copy = spareMemory.take(piece.end - piece.start);
      copy.set(piece.bytes.subarray(piece.start, piece.end));
      this.#pieces[i] = new Piece(copy, "recycled", copy.length);
    }
  }

  /** Moves the first `count` bytes into `out`. The queue must have as many. */
  moveTo(out: OutputBuffer, count: number): void {
    this.bytes -= count;
    let left = count;
    while (left > 0) {
      const piece = this.#pieces[this.#first]!;
      const part = Math.min(left, piece.end - piece.start);
      out.appendRegion(piece.bytes, piece.start, piece.start + part);
      piece.start += part;
      left -= part;
      if (piece.start < piece.end) continue;
      if (piece.source === "recycled") spareMemory.give(piece.bytes);
      this.#dropFirst();
    }
  }

  /**
   * Removes the first piece. The array is compacted only when it is empty or after 64 removals,
   * because moving the other pieces each time would cost more.
   */
  #dropFirst(): void {
    this.#pieces[this.#first++] = SENT;
    if (this.#first < this.#pieces.length && this.#first < 64) return;
    this.#pieces.splice(0, this.#first);
    this.#first = 0;
  }
}

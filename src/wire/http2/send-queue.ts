import { EMPTY_BYTES, spareMemory } from "../../common/base/index.ts";
import { FRAME_HEADER_BYTES, FrameType } from "./frames.ts";
import { type OutputBuffer, writeFrameHeader } from "./output.ts";

/**
 * Short messages of a slow stream share buffers. Each buffer that follows a full one is twice as
 * long, so that a long queue lies in reused memory.
 */
const CHUNK_BYTES = { min: 4096, max: 64 * 1024 };

/**
 * Who owns a chunk's bytes. The queue owns those that it has "copied" or was given ("owned",
 * "recycled"), and gives a "copied" or "recycled" buffer to `spareMemory` once it is sent. The
 * caller owns "lent" bytes, which are valid for one call only.
 */
type Source = "copied" | "owned" | "recycled" | "lent";

class Chunk {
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

/** Fewer taken lengths stay in their array, because emptying an array frees its memory. */
const TAKEN_LENGTHS_MIN = 64;

const SENT = new Chunk(EMPTY_BYTES, "owned", 0);

/**
 * The messages of one stream that wait until the peer grants more. Each message but the oldest lies
 * after the header of a DATA frame for the whole message, so that a run of short messages moves
 * into the output in one copy. The header is dropped when its message becomes the oldest.
 */
export class SendQueue {
  readonly #chunks: Chunk[] = [];
  #first = 0;
  /** The unsent bytes of all messages, without the frame headers. */
  bytes = 0;
  /** The unsent bytes of the oldest message. 0 only if the queue is empty. */
  firstMessageBytes = 0;
  /** The lengths of the later messages, from `#nextLength` on. */
  readonly #lengths: number[] = [];
  #nextLength = 0;

  /** Begins a message of `length` bytes. The caller must push all of them at once. */
  beginMessage(length: number, streamId: number): void {
    if (length === 0) return;
    this.bytes += length;
    if (this.firstMessageBytes === 0) this.firstMessageBytes = length;
    else {
      this.#lengths.push(length);
      const { bytes, end } = this.#extend(FRAME_HEADER_BYTES);
      writeFrameHeader(bytes, end - FRAME_HEADER_BYTES, length, FrameType.data, 0, streamId);
    }
  }

  /** The length of a message after the oldest, counted from 0. Infinity if there is no such one. */
  laterMessageBytes(index: number): number {
    const at = this.#nextLength + index;
    return at < this.#lengths.length ? this.#lengths[at]! : Infinity;
  }

  /** Queues a copy. */
  push(source: Uint8Array): void {
    if (source.length === 0) return;
    const { bytes, end } = this.#extend(source.length);
    bytes.set(source, end - source.length);
  }

  /**
   * Queues bytes that do not change while they are queued. Only short ones are copied, because the
   * next message would otherwise need a new buffer that is longer than they are.
   */
  pushUncopied(bytes: Uint8Array, source: Exclude<Source, "copied">): void {
    if (bytes.length < CHUNK_BYTES.min) this.push(bytes);
    else this.#chunks.push(new Chunk(bytes, source, bytes.length));
  }

  /** Copies lent bytes that are still queued, because the caller reuses them. */
  returnLent(): void {
    for (let i = this.#first; i < this.#chunks.length; i++) {
      const chunk = this.#chunks[i]!;
      if (chunk.source !== "lent") continue;
      const copy = spareMemory.take(chunk.end - chunk.start);
      copy.set(chunk.bytes.subarray(chunk.start, chunk.end));
      this.#chunks[i] = new Chunk(copy, "recycled", copy.length);
    }
  }

  /**
   * Moves the first `count` bytes into `out`: a part of the oldest message, or its rest and whole
   * later messages with their frame headers. The caller writes the header of the first frame.
   */
  moveTo(out: OutputBuffer, count: number): void {
    this.bytes -= count;
    this.firstMessageBytes -= count;
    let headerBytes = 0;
    while (this.firstMessageBytes < 0) {
      this.firstMessageBytes += this.#takeLength();
      headerBytes += FRAME_HEADER_BYTES;
    }
    this.#remove(count + headerBytes, out);
    if (this.firstMessageBytes > 0 || this.bytes === 0) return;
    this.firstMessageBytes = this.#takeLength();
    this.#remove(FRAME_HEADER_BYTES, undefined);
  }

  /** Adds `count` bytes to the end of a copied chunk, and returns that chunk. */
  #extend(count: number): Chunk {
    let last = this.#chunks.at(-1);
    if (last?.source !== "copied" || last.bytes.length - last.end < count) {
      const doubled = last?.source === "copied" ? 2 * last.bytes.length : CHUNK_BYTES.min;
      const length = Math.max(count, Math.min(doubled, CHUNK_BYTES.max));
      last = new Chunk(spareMemory.take(length), "copied", 0);
      this.#chunks.push(last);
    }
    last.end += count;
    return last;
  }

  /** Removes the first `count` bytes of the chunks, and appends them to `out` if that is given. */
  #remove(count: number, out: OutputBuffer | undefined): void {
    let left = count;
    while (left > 0) {
      const chunk = this.#chunks[this.#first]!;
      const part = Math.min(left, chunk.end - chunk.start);
      out?.appendRegion(chunk.bytes, chunk.start, chunk.start + part);
      chunk.start += part;
      left -= part;
      if (chunk.start < chunk.end) continue;
      if (chunk.source === "recycled" || chunk.source === "copied") spareMemory.give(chunk.bytes);
      this.#dropFirst();
    }
  }

  /** The array is compacted once half of it is taken, so each length is moved about once. */
  #takeLength(): number {
    const lengths = this.#lengths;
    const length = lengths[this.#nextLength++]!;
    if (this.#nextLength >= TAKEN_LENGTHS_MIN && 2 * this.#nextLength >= lengths.length) {
      lengths.splice(0, this.#nextLength);
      this.#nextLength = 0;
    }
    return length;
  }

  /**
   * Removes the first chunk. The array is compacted only when it is empty or after 64 removals,
   * because moving the other chunks each time would cost more.
   */
  #dropFirst(): void {
    this.#chunks[this.#first++] = SENT;
    if (this.#first < this.#chunks.length && this.#first < 64) return;
    this.#chunks.splice(0, this.#first);
    this.#first = 0;
  }
}

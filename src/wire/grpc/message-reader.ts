import { EMPTY_BYTES, spareMemory } from "../../common/base/index.ts";
import type { Ownership } from "../http2/index.ts";

/**
 * A message on the wire:
 *
 *   0  u8     1: compressed as the header list says, 0: not
 *   1  u32be  length
 *   5  ...    message
 */
export const PREFIX_BYTES = 5;

/**
 * Limits the buffer of an incomplete message to this multiple of the bytes that have arrived, or of
 * `PART_BYTES` if that is more.
 */
const GROWTH = 4;
/** For sizing the buffer, at least this many bytes are assumed to have arrived. */
const PART_BYTES = 256;

export interface MessageSink {
  /** Called with a complete message. Bytes that are not "owned" are valid during the callback. */
  message(flag: number, bytes: Uint8Array, ownership: Ownership): void;
  /** Called with the length of the next message. If it returns false, no more is read. */
  announced(length: number): boolean;
}

function messageLength(bytes: Uint8Array, at: number): number {
  return (
    ((bytes[at + 1]! << 24) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 8) | bytes[at + 4]!) >>> 0
  );
}

/** Whether `bytes[start, end)` is exactly one message, which is how unary requests come. */
export function isOneMessage(bytes: Uint8Array, start: number, end: number): boolean {
  const length = end - start - PREFIX_BYTES;
  return length >= 0 && messageLength(bytes, start) === length;
}

/** Splits the body of a call into messages. */
export class MessageReader {
  /**
   * What has arrived of the five-byte prefix: the count of bytes, the compression flag, and the
   * message's length.
   */
  #prefixBytes = 0;
  #flag = 0;
  #length = 0;
  #partial: PartialMessage | undefined = undefined;
  #stopped = false;

  /** Bytes of an incomplete message. */
  get bufferedBytes(): number {
    return this.#prefixBytes + (this.#partial?.arrivedBytes ?? 0);
  }

  feed(bytes: Uint8Array, start: number, end: number, sink: MessageSink): void {
    let at = start;
    while (at < end && !this.#stopped) {
      if (this.#prefixBytes < PREFIX_BYTES) {
        while (at < end && this.#prefixBytes < PREFIX_BYTES) this.#addToPrefix(bytes[at++]!);
        if (this.#prefixBytes < PREFIX_BYTES) return;
        if (!sink.announced(this.#length)) return this.stop();
      }
      at = this.#readMessage(bytes, at, end, sink);
    }
  }

  /** Discards the rest of the body. */
  stop(): void {
    this.#stopped = true;
    this.#reset();
  }

  #addToPrefix(byte: number): void {
    if (this.#prefixBytes++ === 0) this.#flag = byte;
    else this.#length = ((this.#length << 8) | byte) >>> 0;
  }

  #readMessage(bytes: Uint8Array, at: number, end: number, sink: MessageSink): number {
    const to = Math.min(end, at + this.#length - (this.#partial?.arrivedBytes ?? 0));
    const part = bytes.subarray(at, to);
    if (part.length === this.#length) this.#emit(part, "copy", sink);
    else if (part.length > 0) {
      const whole = (this.#partial ??= new PartialMessage(this.#length)).add(part);
      if (whole !== undefined) this.#emit(whole, "owned", sink);
    }
    return to;
  }

  #emit(message: Uint8Array, ownership: Ownership, sink: MessageSink): void {
    this.#reset();
    sink.message(this.#flag, message, ownership);
  }

  #reset(): void {
    this.#prefixBytes = 0;
    this.#length = 0;
    this.#partial = undefined;
  }
}

/**
 * A message that arrives in parts. Anybody can announce a large length, so the buffer grows with
 * the bytes that have arrived, in steps that end exactly at the length. After it grows, the old
 * buffer's bytes are copied gradually, with each new part, because one large copy could block the
 * event loop. The buffers come from `spareMemory`, and the owner of the message may give the last
 * one back.
 */
class PartialMessage {
  arrivedBytes = 0;
  readonly #length: number;
  #buffer: Uint8Array = EMPTY_BYTES;
  /** The first bytes of the message, which `#buffer` still lacks. */
  #unmoved: Uint8Array = EMPTY_BYTES;

  constructor(length: number) {
    this.#length = length;
  }

  /** Appends a part. Returns the message if it is now complete, and otherwise undefined. */
  add(part: Uint8Array): Uint8Array | undefined {
    const needed = this.arrivedBytes + part.length;
    if (needed > this.#buffer.length) this.#grow(needed);
    this.#buffer.set(part, this.arrivedBytes);
    this.arrivedBytes = needed;
    // The new buffer has more free space than the old one had bytes, so all of those are copied by
    // the time it is full.
    this.#move(part.length);
    return needed === this.#length ? this.#buffer : undefined;
  }

  #grow(needed: number): void {
    this.#move(this.#unmoved.length);
    const least = Math.max(needed, PART_BYTES);
    let size = this.#length;
    while (Math.ceil(size / GROWTH) >= least) size = Math.ceil(size / GROWTH);
    this.#unmoved = this.#buffer.subarray(0, this.arrivedBytes);
    this.#buffer = spareMemory.take(size);
  }

  #move(bytesMax: number): void {
    if (this.#unmoved.length === 0) return;
    const left = Math.max(0, this.#unmoved.length - bytesMax);
    this.#buffer.set(this.#unmoved.subarray(left), left);
    if (left === 0) spareMemory.give(this.#unmoved);
    this.#unmoved = left === 0 ? EMPTY_BYTES : this.#unmoved.subarray(0, left);
  }
}

/** The five-byte prefix of a message. The next call overwrites the returned buffer. */
export function messagePrefix(flag: number, length: number): Uint8Array {
  prefix[0] = flag;
  prefix[1] = length >>> 24;
  prefix[2] = length >>> 16;
  prefix[3] = length >>> 8;
  prefix[4] = length;
  return prefix;
}

const prefix = new Uint8Array(PREFIX_BYTES);

import { ByteCollector } from "../../common/base/index.ts";

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const OPEN = 0x7b;
const CLOSE = 0x7d;

/** Receives what a `JsonFeed` finds. */
export interface JsonSink {
  /** Called with one JSON object. */
  value(json: Uint8Array): void;
  /** Called once if the input is not an object, or longer than allowed. No object follows. */
  bad(): void;
}

/**
 * Finds JSON objects in bytes that come in pieces of any size. It looks at each byte once. An
 * object ends where its braces are balanced.
 */
export class JsonFeed {
  readonly #bytesMax: number;
  readonly #sink: JsonSink;
  /** The bytes so far of an incomplete object. */
  readonly #begun = new ByteCollector();
  #depth = 0;
  #inString = false;
  #isEscaped = false;
  #isOver = false;

  constructor(bytesMax: number, sink: JsonSink) {
    this.#bytesMax = bytesMax;
    this.#sink = sink;
  }

  push(bytes: Uint8Array): void {
    let start = this.#depth > 0 ? 0 : -1;
    for (let at = 0; at < bytes.length && !this.#isOver; at++) {
      const byte = bytes[at]!;
      if (this.#depth === 0) {
        if (isSpace(byte)) continue;
        if (byte !== OPEN) return this.#fail();
        start = at;
      }
      if (this.#endsAt(byte)) {
        this.#found(bytes.subarray(start, at + 1));
        start = -1;
      }
    }
    if (start >= 0) this.#keep(bytes.subarray(start));
  }

  /** Takes the next byte of an object. Returns whether the object is complete. */
  #endsAt(byte: number): boolean {
    if (this.#inString) {
      if (this.#isEscaped) this.#isEscaped = false;
      else if (byte === BACKSLASH) this.#isEscaped = true;
      else if (byte === QUOTE) this.#inString = false;
      return false;
    }
    if (byte === QUOTE) this.#inString = true;
    else if (byte === OPEN) this.#depth++;
    else if (byte === CLOSE) return --this.#depth === 0;
    return false;
  }

  #found(tail: Uint8Array): void {
    if (this.#begun.length === 0) return this.#sink.value(tail);
    this.#keep(tail);
    if (!this.#isOver) this.#sink.value(this.#begun.take());
  }

  #keep(piece: Uint8Array): void {
    if (this.#begun.length + piece.length > this.#bytesMax) this.#fail();
    else this.#begun.add(piece);
  }

  #fail(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#begun.take();
    this.#sink.bad();
  }
}

function isSpace(byte: number): boolean {
  return byte === 0x20 || byte === 0x0a || byte === 0x0d || byte === 0x09;
}

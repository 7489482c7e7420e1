import { copyBytes } from "../../common/base/index.ts";
import { type FlowWindows, INITIAL_WINDOW_BYTES } from "./flow.ts";
import {
  ConnectionError,
  ErrorCode,
  FRAME_HEADER_BYTES,
  FRAME_PAYLOAD_BYTES,
  Flag,
  FrameType,
  violation,
} from "./frames.ts";
import type { ConnectionHandler } from "./handler.ts";
import { type EncodedField, HpackEncoder } from "./hpack/hpack.ts";
import {
  ANSWER_BYTES,
  ANSWERS_MIN,
  CONNECTION_QUEUE_BYTES,
  OUTPUT_BYTES_SOFT,
  STREAM_QUEUE_BYTES,
} from "./limits.ts";
import { type OutputBuffer, writeFrameHeader } from "./output.ts";
import type { SendQueue } from "./send-queue.ts";
import type { Stream } from "./stream.ts";

/**
 * Whether bytes that cannot be sent at once are copied, or belong to the queue. "recycled" bytes
 * belong to the queue with their whole buffer, which goes to `spareMemory` when they are sent.
 */
export type Ownership = "copy" | "owned" | "recycled";

/** An encoded message, whole or in consecutive parts. */
export type Message = Uint8Array | readonly Uint8Array[];

/** What a stream may send in each round: one full frame, or several short ones. */
const SHARE_BYTES = FRAME_PAYLOAD_BYTES;

export interface SenderEvents<Owner> {
  /** END_STREAM was written into the output. */
  sentEnd(stream: Stream<Owner>): void;
  sentData(bytes: number): void;
}

/**
 * The sending half of a connection. It writes frames into the output as far as flow control and the
 * output's limit permit, and keeps the rest in the streams' queues. Streams that can send are
 * served round-robin.
 *
 * Each message begins in a new DATA frame, and is split only where a frame is full or a window
 * ends. HTTP/2 does not demand this, but etcd does it, and clients rely on it: Erlang's eetcd takes
 * at most one message from a frame.
 */
export class Sender<Owner> {
  readonly #out: OutputBuffer;
  readonly #windows: FlowWindows;
  readonly #handler: Pick<ConnectionHandler<Owner>, "writable">;
  readonly #events: SenderEvents<Owner>;
  /** Whether a message of one frame must not overtake those that wait: requests may be writes. */
  readonly #keepsOrder: boolean;
  readonly #encoder = new HpackEncoder();
  readonly #waiting = new Set<Stream<Owner>>();
  /** The streams that have data and window. One that has sent its share goes to the end. */
  readonly #sendOrder = new Set<Stream<Owner>>();
  /** Bytes in the queues of all streams. */
  queuedBytes = 0;
  /** Complete answers in the queues: how many, and their bytes. */
  #answers = 0;
  #answerBytes = 0;
  /** The peer's SETTINGS_INITIAL_WINDOW_SIZE. */
  initialWindowBytes = INITIAL_WINDOW_BYTES;

  constructor(
    out: OutputBuffer,
    windows: FlowWindows,
    to: {
      readonly handler: Pick<ConnectionHandler<Owner>, "writable">;
      readonly events: SenderEvents<Owner>;
    },
    role: "client" | "server",
  ) {
    this.#keepsOrder = role === "client";
    this.#out = out;
    this.#windows = windows;
    this.#handler = to.handler;
    this.#events = to.events;
  }

  limitHeaderTable(bytesMax: number): void {
    this.#encoder.limitTable(bytesMax);
  }

  /** Whether `pump` would put something into an empty output. */
  get canPump(): boolean {
    return this.#sendOrder.size > 0 && this.#windows.sendBytes > 0;
  }

  headers(stream: Stream<Owner>, fields: readonly EncodedField[], last: boolean): void {
    const out = this.#out;
    const at = out.extend(FRAME_HEADER_BYTES);
    this.#encoder.encode(out, fields);
    const length = out.length - at - FRAME_HEADER_BYTES;
    const end = last ? Flag.endStream : 0;
    if (length > FRAME_PAYLOAD_BYTES) this.#splitHeaders(at, stream.id, end);
    else {
      writeFrameHeader(out.bytes, at, length, FrameType.headers, end | Flag.endHeaders, stream.id);
    }
    if (last) this.#events.sentEnd(stream);
  }

  /** Whether the peer has read enough answers that another may be made for it. */
  get hasCapacityForAnswer(): boolean {
    return this.#answers < ANSWERS_MIN || this.#answerBytes < ANSWER_BYTES;
  }

  /** Sends trailers after the queued bytes. */
  trailers(stream: Stream<Owner>, fields: readonly EncodedField[]): void {
    if (stream.queuedBytes === 0) this.headers(stream, fields, true);
    else this.#complete(stream, fields);
  }

  /** Ends the stream's output: `trailers` are sent after the queued bytes. */
  #complete(stream: Stream<Owner>, trailers: readonly EncodedField[]): void {
    stream.trailers = trailers;
    this.#answers++;
    this.#answerBytes += stream.queuedBytes;
  }

  /** Sends `head`, then `body`, as one message. `head` is always copied. */
  data(stream: Stream<Owner>, head: Uint8Array, body: Message, ownership: Ownership): void {
    const length = head.length + messageLength(body);
    if (this.#mayWrite(stream, length)) {
      this.#writeData(stream, length, 0);
      this.#out.append(head);
      if (body instanceof Uint8Array) this.#out.append(body);
      else for (const part of body) this.#out.append(part);
      return;
    }
    const queue = stream.ensureQueue();
    queue.beginMessage(length, stream.id);
    queue.push(head);
    if (body instanceof Uint8Array) pushPart(queue, body, ownership);
    else for (const part of body) pushPart(queue, part, ownership);
    this.queuedBytes += length;
    this.#enqueue(stream);
    this.#move();
    // Most bytes of a long message are sent at once. Only the rest is copied.
    if (ownership === "copy") queue.returnLent();
    this.#wake();
  }

  /** Sends the last part of a body without trailers. It may be empty. */
  lastData(stream: Stream<Owner>, head: Uint8Array, body: Uint8Array, ownership: Ownership): void {
    const length = head.length + body.length;
    if (this.#mayWrite(stream, length)) {
      this.#writeData(stream, length, Flag.endStream);
      this.#out.append(head);
      this.#out.append(body);
      this.#events.sentEnd(stream);
      return;
    }
    this.#complete(stream, NO_FIELDS);
    this.#answerBytes += length;
    this.data(stream, head, body, ownership);
  }

  /** Moves queued bytes into the output, and calls the handlers that wait for capacity. */
  pump(): void {
    this.#move();
    this.#wake();
  }

  /** Applies a WINDOW_UPDATE of a stream. Returns false if the window becomes too large. */
  grow(stream: Stream<Owner>, bytes: number): boolean {
    if (!stream.windows.grow(bytes)) return false;
    this.#enqueue(stream);
    this.pump();
    return true;
  }

  growConnection(bytes: number): void {
    if (bytes === 0) violation("WINDOW_UPDATE of 0");
    if (!this.#windows.grow(bytes)) tooLarge();
    this.pump();
  }

  /** Applies the peer's SETTINGS_INITIAL_WINDOW_SIZE to all streams (§6.9.2). */
  resize(streams: readonly Stream<Owner>[], initialBytes: number): void {
    const change = initialBytes - this.initialWindowBytes;
    this.initialWindowBytes = initialBytes;
    for (const stream of streams) {
      if (!stream.windows.grow(change)) tooLarge();
      this.#enqueue(stream);
    }
  }

  /** Whether a handler should wait. If so, `writable` is called later. */
  isFull(stream: Stream<Owner>): boolean {
    if (!this.#above(stream)) return false;
    this.#waiting.add(stream);
    return true;
  }

  forget(stream: Stream<Owner>): void {
    this.queuedBytes -= stream.queuedBytes;
    if (stream.trailers !== undefined && stream.queuedBytes > 0) {
      this.#answers--;
      this.#answerBytes -= stream.queuedBytes;
    }
    stream.queue = undefined;
    stream.trailers = undefined;
    this.#waiting.delete(stream);
    if (this.#sendOrder.size > 0) this.#sendOrder.delete(stream);
  }

  /** Writes queued data round-robin, one share for each stream. */
  #move(): void {
    if (!this.canPump) return;
    this.#out.reserve(Math.min(this.queuedBytes, this.#windows.sendBytes, OUTPUT_BYTES_SOFT));
    for (const stream of this.#sendOrder) {
      if (!this.canPump || this.#out.length >= OUTPUT_BYTES_SOFT) return;
      const isLastShare = stream.queuedBytes <= SHARE_BYTES;
      this.#sendShare(stream);
      // A last share that the connection's window cuts short keeps its place for the rest.
      const isCut = this.#windows.sendBytes <= 0 && stream.windows.sendBytes > 0;
      if (isLastShare && isCut && stream.queuedBytes > 0) return;
      this.#sendOrder.delete(stream);
      this.#enqueue(stream);
    }
  }

  #above(stream: Stream<Owner>): boolean {
    if (stream.queuedBytes > STREAM_QUEUE_BYTES) return true;
    return stream.queuedBytes > 0 && this.queuedBytes > CONNECTION_QUEUE_BYTES;
  }

  #wake(): void {
    if (this.#waiting.size === 0) return;
    for (const stream of this.#waiting) {
      if (this.#above(stream)) continue;
      this.#waiting.delete(stream);
      this.#handler.writable(stream);
    }
  }

  #mayWrite(stream: Stream<Owner>, length: number): boolean {
    return (
      stream.queuedBytes === 0 &&
      (length === 0 || !this.#keepsOrder || this.#sendOrder.size === 0) &&
      length <= FRAME_PAYLOAD_BYTES &&
      (length === 0 || length <= this.#windows.sendBytes) &&
      (length === 0 || length <= stream.windows.sendBytes) &&
      (length === 0 || this.#out.length < OUTPUT_BYTES_SOFT)
    );
  }

  /** Writes a frame of the oldest message, and the frames of later ones that fit into the share. */
  #sendShare(stream: Stream<Owner>): void {
    const { queue, trailers } = stream;
    let share = Math.min(stream.windows.sendBytes, this.#windows.sendBytes, SHARE_BYTES);
    if (queue === undefined || share <= 0) return;
    let count = Math.min(queue.firstMessageBytes, share);
    const endsHere = trailers === NO_FIELDS && queue.bytes === count;
    this.#writeData(stream, count, endsHere ? Flag.endStream : 0);
    // A queued frame header has no flags, so the message that ends the stream waits for a round.
    if (trailers === NO_FIELDS) share = Math.min(share, queue.bytes - 1);
    for (let i = 0; count + queue.laterMessageBytes(i) <= share; i++) {
      count += queue.laterMessageBytes(i);
      this.#countData(stream, queue.laterMessageBytes(i));
    }
    queue.moveTo(this.#out, count);
    this.queuedBytes -= count;
    if (trailers !== undefined) this.#answerBytes -= count;
    if (queue.bytes > 0) return;
    if (trailers !== undefined) this.#answers--;
    if (endsHere) this.#events.sentEnd(stream);
    else if (trailers !== undefined) this.headers(stream, trailers, true);
  }

  /** Writes the header of a DATA frame. The caller must append the payload at once. */
  #writeData(stream: Stream<Owner>, length: number, flags: number): void {
    this.#out.frameHeader(length, FrameType.data, flags, stream.id);
    this.#countData(stream, length);
  }

  #countData(stream: Stream<Owner>, length: number): void {
    stream.windows.sendBytes -= length;
    this.#windows.sendBytes -= length;
    this.#events.sentData(length);
  }

  #enqueue(stream: Stream<Owner>): void {
    if (stream.closed || stream.queuedBytes === 0 || stream.windows.sendBytes <= 0) return;
    this.#sendOrder.add(stream);
  }

  /** Rewrites a header block that is too long for one frame as HEADERS and CONTINUATIONs. */
  #splitHeaders(at: number, streamId: number, end: number): void {
    const out = this.#out;
    const block = copyBytes(out.bytes.subarray(at + FRAME_HEADER_BYTES, out.length));
    out.length = at;
    for (let start = 0; start < block.length; start += FRAME_PAYLOAD_BYTES) {
      const stop = Math.min(block.length, start + FRAME_PAYLOAD_BYTES);
      const type = start === 0 ? FrameType.headers : FrameType.continuation;
      const last = stop === block.length ? Flag.endHeaders : 0;
      out.frameHeader(stop - start, type, (start === 0 ? end : 0) | last, streamId);
      out.appendRegion(block, start, stop);
    }
  }
}

/** Marks a stream that ends without trailers. */
const NO_FIELDS: readonly EncodedField[] = [];

export function messageLength(message: Message): number {
  if (message instanceof Uint8Array) return message.length;
  return message.reduce((length, part) => length + part.length, 0);
}

function pushPart(queue: SendQueue, part: Uint8Array, ownership: Ownership): void {
  if (ownership !== "copy") queue.pushUncopied(part, ownership);
  else if (part.length <= FRAME_PAYLOAD_BYTES) queue.push(part);
  else queue.pushUncopied(part, "lent");
}

function tooLarge(): never {
  throw new ConnectionError(ErrorCode.flowControlError, "window too large");
}

import type { ControlFrames } from "./control-frames.ts";
import type { Floods } from "./floods.ts";
import type { FlowWindows } from "./flow.ts";
import { ConnectionError, ErrorCode, Flag, skipPadding, violation } from "./frames.ts";
import type { ConnectionHandler } from "./handler.ts";
import { HeaderBlocks } from "./header-blocks.ts";
import type { HeaderList } from "./headers.ts";
import {
  CONNECTION_QUEUE_BYTES_MAX,
  CONNECTION_WINDOW_BYTES,
  HEADER_LIST_BYTES,
} from "./limits.ts";
import type { Sender } from "./sender.ts";
import type { Stream } from "./stream.ts";
import type { Role, StreamTable } from "./stream-table.ts";
import type { StreamWindows } from "./stream-windows.ts";

export interface ReceiverEvents<Owner> {
  readonly nowMs: number;
  readonly floods: Floods;
  /** Resets a stream that is not open. */
  refuse(streamId: number, code: number): void;
  /** Resets a stream on which the peer has broken a rule. */
  fault(stream: Stream<Owner>, code: number): void;
  /** The peer has ended its half. The handler was already called. */
  peerEnded(stream: Stream<Owner>): void;
}

/**
 * The receiving half of a connection. It checks header lists and bodies against the state of their
 * stream (RFC 9113 §5.1, §8.1) and calls the handler.
 */
export class Receiver<Owner> {
  readonly #role: Role;
  readonly #streams: StreamTable<Owner>;
  readonly #windows: FlowWindows;
  readonly #streamWindows: StreamWindows<Owner>;
  readonly #handler: ConnectionHandler<Owner>;
  readonly #sender: Sender<Owner>;
  readonly #control: ControlFrames;
  readonly #streamsMax: number;
  readonly #events: ReceiverEvents<Owner>;
  readonly #blocks: HeaderBlocks;

  constructor(parts: {
    role: Role;
    streams: StreamTable<Owner>;
    streamsMax: number;
    windows: FlowWindows;
    streamWindows: StreamWindows<Owner>;
    sender: Sender<Owner>;
    control: ControlFrames;
    handler: ConnectionHandler<Owner>;
    events: ReceiverEvents<Owner>;
  }) {
    this.#role = parts.role;
    this.#streams = parts.streams;
    this.#windows = parts.windows;
    this.#streamWindows = parts.streamWindows;
    this.#handler = parts.handler;
    this.#sender = parts.sender;
    this.#control = parts.control;
    this.#streamsMax = parts.streamsMax;
    this.#events = parts.events;
    this.#blocks = new HeaderBlocks({ listBytesMax: HEADER_LIST_BYTES });
  }

  /** Whether another stream may be opened. */
  get #hasCapacity(): boolean {
    const { queuedBytes } = this.#sender;
    return this.#streams.size < this.#streamsMax && queuedBytes <= CONNECTION_QUEUE_BYTES_MAX;
  }

  /**
   * Throws ConnectionError if a header block is incomplete: only CONTINUATION may follow then
   * (§4.3).
   */
  requireWholeBlock(): void {
    if (this.#blocks.isPartial) violation("header block interrupted");
  }

  headers(flags: number, id: number, bytes: Uint8Array, start: number, end: number): void {
    if (id === 0) violation("HEADERS on stream 0");
    const list = this.#blocks.headers(flags, id, bytes, start, end);
    if (list !== undefined) this.#headerList(list);
    else if (start === end) this.#events.floods.empty.count(this.#events.nowMs);
  }

  continuation(flags: number, id: number, bytes: Uint8Array, start: number, end: number): void {
    if (start === end) this.#events.floods.empty.count(this.#events.nowMs);
    const list = this.#blocks.continuation(flags, id, bytes, start, end);
    if (list !== undefined) this.#headerList(list);
  }

  #headerList(list: HeaderList): void {
    const id = this.#blocks.streamId;
    const stream = this.#streams.get(id);
    if (stream !== undefined) return this.#nextList(stream, list, this.#blocks.last);
    if (id % 2 === 0) violation("stream id of a client must be odd");
    if (this.#role === "client") {
      if (this.#streams.isIdle(id)) violation("HEADERS on an idle stream");
      return;
    }
    if (!this.#streams.isIdle(id)) return this.#lateHeaders(id);
    this.#streams.lastId = id;
    if (this.#streams.isServed(id)) this.#request(id, list);
  }

  #request(id: number, list: HeaderList): void {
    if (!this.#hasCapacity) {
      return this.#events.refuse(id, ErrorCode.refusedStream);
    }
    if (list.tooLarge) return this.#events.refuse(id, ErrorCode.frameSizeError);
    if (this.#blocks.selfDependent || !list.isRequest()) {
      return this.#events.refuse(id, ErrorCode.protocolError);
    }
    this.#events.floods.receivedRequest();
    const stream = this.#streams.add(id, this.#sender.initialWindowBytes);
    this.#head(stream, list, this.#blocks.last);
  }

  #nextList(stream: Stream<Owner>, list: HeaderList, last: boolean): void {
    if (stream.remoteEnded) return this.#events.fault(stream, ErrorCode.streamClosed);
    if (this.#blocks.selfDependent) return this.#events.fault(stream, ErrorCode.protocolError);
    if (list.tooLarge) return this.#events.fault(stream, ErrorCode.frameSizeError);
    if (stream.headReceived) return this.#trailers(stream, list, last);
    if (!list.isResponse()) return this.#events.fault(stream, ErrorCode.protocolError);
    // An interim response (status 1xx) is skipped, because the final response follows. It must not
    // end the stream.
    if (list.get(":status")!.startsWith("1")) {
      if (last) this.#events.fault(stream, ErrorCode.protocolError);
      return;
    }
    this.#head(stream, list, last);
  }

  #head(stream: Stream<Owner>, list: HeaderList, last: boolean): void {
    stream.headReceived = true;
    stream.remoteEnded = last;
    stream.bodyBytesLeft = list.contentLength;
    // Some responses declare a length and have no body (HEAD, 304), so only requests are checked.
    if (this.#role === "client") stream.bodyBytesLeft = -1;
    if (last && stream.bodyBytesLeft > 0)
      return this.#events.fault(stream, ErrorCode.protocolError);
    this.#handler.head(stream, list, last);
    if (last) this.#events.peerEnded(stream);
  }

  #trailers(stream: Stream<Owner>, list: HeaderList, last: boolean): void {
    if (!last || !list.isTrailers() || stream.bodyBytesLeft > 0) {
      return this.#events.fault(stream, ErrorCode.protocolError);
    }
    stream.remoteEnded = true;
    this.#handler.trailers(stream, list);
    this.#events.peerEnded(stream);
  }

  /**
   * Handles HEADERS for a closed stream. They are ignored if the peer may have sent them before it
   * knew of a reset or GOAWAY, and are a connection error otherwise (§5.1, §5.1.1).
   */
  #lateHeaders(id: number): void {
    if (this.#streams.isLeftOver(id)) return;
    if (this.#streams.closed.wasEndedByPeer(id)) {
      throw new ConnectionError(ErrorCode.streamClosed, "HEADERS on a closed stream");
    }
    violation("stream id went backwards");
  }

  data(flags: number, id: number, bytes: Uint8Array, start: number, end: number): void {
    if (id === 0) violation("DATA on stream 0");
    const length = end - start;
    const padded = (flags & Flag.padded) !== 0;
    const from = padded ? skipPadding(bytes, start, end) : start;
    const to = padded ? end - bytes[start]! : end;
    this.#countConnectionBytes(length);
    const last = (flags & Flag.endStream) !== 0;
    if (from === to && !last) this.#events.floods.empty.count(this.#events.nowMs);
    const stream = this.#streams.get(id);
    if (stream === undefined) return this.#lateData(id);
    if (stream.remoteEnded) return this.#events.fault(stream, ErrorCode.streamClosed);
    if (!stream.headReceived) return this.#events.fault(stream, ErrorCode.protocolError);
    if (!stream.windows.received(length))
      return this.#events.fault(stream, ErrorCode.flowControlError);
    if (!countBody(stream, to - from, last))
      return this.#events.fault(stream, ErrorCode.protocolError);
    stream.windows.owedBytes += length;
    stream.remoteEnded = last;
    this.#handler.data(stream, bytes, from, to, last);
    if (last) this.#events.peerEnded(stream);
    this.#streamWindows.received(stream);
  }

  /**
   * Counts bytes of the connection's window and grants them again at once: a slow stream must not
   * stop the others.
   */
  #countConnectionBytes(length: number): void {
    if (!this.#windows.received(length)) {
      throw new ConnectionError(ErrorCode.flowControlError, "connection window passed");
    }
    this.#control.grant(0, this.#windows.consumed(length, CONNECTION_WINDOW_BYTES));
  }

  #lateData(id: number): void {
    if (this.#streams.isIdle(id)) violation("DATA on an idle stream");
    // DATA for a closed stream is ignored, unless a server remembers that the peer had ended the
    // stream. Many unary calls are answered before their END_STREAM arrives, which is no attack.
    const ended = this.#role === "server" && this.#streams.closed.wasEndedByPeer(id);
    if (ended && this.#streams.isServed(id)) this.#events.refuse(id, ErrorCode.streamClosed);
  }
}

/**
 * Counts body bytes against the declared Content-Length. Returns false if the body is too long, or
 * ends too short.
 */
function countBody<Owner>(stream: Stream<Owner>, bytes: number, last: boolean): boolean {
  if (stream.bodyBytesLeft < 0) return true;
  stream.bodyBytesLeft -= bytes;
  return stream.bodyBytesLeft >= 0 && (!last || stream.bodyBytesLeft === 0);
}

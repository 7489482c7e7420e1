import { allocBytes, EMPTY_BYTES } from "../../common/base/index.ts";
import {
  ErrorCode,
  errorName,
  type HeaderList,
  type Ownership,
  type ResetOrigin,
  type Stream,
} from "../http2/index.ts";
import type { GrpcClientConnection } from "./client.ts";
import { Expiring } from "./deadlines.ts";
import {
  isOneMessage,
  MessageReader,
  type MessageSink,
  messagePrefix,
  PREFIX_BYTES,
} from "./message-reader.ts";
import { Metadata } from "./metadata.ts";
import { readResponse } from "./response-head.ts";
import type { Gzip } from "./service.ts";
import { CANCELED, Code, type GrpcStatus } from "./status.ts";
import { formatTimeout } from "./timeout.ts";

/** The callbacks of a call. `onEnd` is called once, and last. */
export interface ClientCallEvents {
  /**
   * Called with each response message. The bytes are valid only during the callback, unless
   * `ownership` is "owned".
   */
  onMessage(message: Uint8Array, ownership: Ownership): void;
  onEnd(status: GrpcStatus, trailers: Metadata): void;
  /** Called when there is capacity again after `send` has returned false. */
  onDrain?(): void;
}

export interface ClientCallOptions {
  readonly metadata?: Iterable<readonly [string, string]> | undefined;
  /** The call fails with DeadlineExceeded after this time. */
  readonly timeoutMs?: number | undefined;
  /** Lowers the connection's bound for a response message. */
  readonly receiveBytesMax?: number | undefined;
  /**
   * Declares that the caller compresses each message with gzip, which it can do in another thread.
   * The server may then compress its responses, and `expand` reads them.
   */
  readonly gzipped?: Pick<Gzip, "expand"> | undefined;
}

const NO_METADATA = new Metadata([]);

/**
 * One call of a client. Messages can be sent at once: while the server's limit of concurrent
 * streams delays the call, they are buffered.
 */
export class GrpcClientCall extends Expiring implements MessageSink {
  readonly path: string;
  readonly #connection: GrpcClientConnection;
  readonly #options: ClientCallOptions;
  readonly #events: ClientCallEvents;
  #stream: Stream<GrpcClientCall> | undefined = undefined;
  /** Framed messages that were sent before the call could begin. */
  #early: Uint8Array[] = [];
  #halfClosed = false;
  #reader: MessageReader | undefined = undefined;
  #open = true;

  constructor(
    connection: GrpcClientConnection,
    path: string,
    options: ClientCallOptions,
    events: ClientCallEvents,
  ) {
    super();
    this.path = path;
    this.#connection = connection;
    this.#options = options;
    this.#events = events;
    if (options.timeoutMs !== undefined) this.deadlineMs = connection.nowMs + options.timeoutMs;
  }

  get isOpen(): boolean {
    return this.#open;
  }

  /**
   * Sends a message. Returns false if the caller should wait for `onDrain` before the next one.
   * After the call has ended or is half-closed, it drops the message and returns false.
   */
  send(message: Uint8Array, ownership: Ownership = "copy"): boolean {
    if (!this.#open || this.#halfClosed) return false;
    if (this.#stream === undefined) {
      this.#early.push(frame(this.#prefix(message), message));
      return true;
    }
    this.#connection.http.sendData(this.#stream, this.#prefix(message), message, ownership);
    return this.#connection.http.canSend(this.#stream);
  }

  /** Ends the client's half of the call. */
  halfClose(): void {
    if (!this.#open) return;
    this.#halfClosed = true;
    if (this.#stream !== undefined) {
      this.#connection.http.sendLastData(this.#stream, EMPTY_BYTES, EMPTY_BYTES);
    }
  }

  /** Sends the last message and ends the client's half of the call. */
  sendLast(message: Uint8Array, ownership: Ownership = "copy"): void {
    if (!this.#open || this.#halfClosed) return;
    this.#halfClosed = true;
    if (this.#stream === undefined) this.#early.push(frame(this.#prefix(message), message));
    else {
      const prefix = this.#prefix(message);
      this.#connection.http.sendLastData(this.#stream, prefix, message, ownership);
    }
  }

  /** Cancels the call. `onEnd` is called with `status`. */
  cancel(status: GrpcStatus = CANCELED): void {
    const { resets, nowMs } = this.#connection;
    // The server limits the rate of resets. Above this client's own lower limit, a half-closed call
    // with a deadline is ended only locally, with no reset: the server ends it at its deadline.
    const endsAnyway = this.#open && this.#halfClosed && this.deadlineMs !== undefined;
    if (endsAnyway && !resets.take(nowMs)) this.#end(status, NO_METADATA);
    else this.#giveUp(ErrorCode.cancel, status);
  }

  /**
   * Grants the server no more bytes beyond its current window, for a caller that cannot keep up.
   */
  pause(): void {
    if (this.#stream !== undefined) this.#connection.http.streamWindows.pause(this.#stream);
  }

  resume(): void {
    if (this.#stream !== undefined) this.#connection.http.streamWindows.resume(this.#stream);
  }

  // --- For the connection ----------------------------------------------------------------------

  open(): void {
    const { http, nowMs } = this.#connection;
    const fields = this.#connection.requestFields(this);
    if (this.deadlineMs !== undefined) {
      // In whole milliseconds, most calls have the same timeout, which is then encoded once.
      const timeout = formatTimeout(Math.round(this.deadlineMs - nowMs));
      fields.push(this.#connection.fieldOf(["grpc-timeout", timeout]));
    }
    if (this.#options.gzipped) fields.push(this.#connection.fieldOf(["grpc-encoding", "gzip"]));
    for (const entry of this.#options.metadata ?? []) fields.push(this.#connection.fieldOf(entry));
    const stream = http.open(fields, false);
    stream.owner = this;
    this.#stream = stream;
    for (const message of this.#early) http.sendData(stream, EMPTY_BYTES, message, "owned");
    this.#early = [];
    if (this.#halfClosed) http.sendLastData(stream, EMPTY_BYTES, EMPTY_BYTES);
  }

  head(list: HeaderList, last: boolean): void {
    const response = readResponse(list, { first: true, last });
    if (response.status === undefined) return;
    if (last) this.#end(response.status, response.metadata);
    else this.#giveUp(ErrorCode.protocolError, response.status);
  }

  trailers(list: HeaderList): void {
    if (!this.#open) return;
    const response = readResponse(list, { first: false, last: true });
    if (this.#incomplete) this.#end(internal("unexpected EOF"), NO_METADATA);
    else this.#end(response.status ?? internal("missing status"), response.metadata);
  }

  data(bytes: Uint8Array, start: number, end: number, last: boolean): void {
    if (!this.#open) return;
    if (start < end) this.#read(bytes, start, end);
    if (last) this.#end(internal("server closed the stream without sending trailers"), NO_METADATA);
  }

  reset(code: number, origin: ResetOrigin): void {
    this.#end(this.#resetStatus(code, origin), NO_METADATA);
  }

  writable(): void {
    if (this.#open) this.#events.onDrain?.();
  }

  override expired(): void {
    this.cancel({ code: Code.deadlineExceeded, message: "context deadline exceeded" });
  }

  /** Ends a call that the server has not begun. */
  fail(status: GrpcStatus): void {
    this.#end({ ...status, isUnprocessed: true }, NO_METADATA);
  }

  announced(length: number): boolean {
    const max = this.#receiveBytesMax;
    if (length <= max) return true;
    const message = `grpc: received message larger than max (${length} vs. ${max})`;
    this.#giveUp(ErrorCode.cancel, { code: Code.resourceExhausted, message });
    return false;
  }

  message(flag: number, bytes: Uint8Array, ownership: Ownership): void {
    if (!this.#open) return;
    if (flag === 0) return this.#events.onMessage(bytes, ownership);
    const result = this.#options.gzipped?.expand(bytes, this.#receiveBytesMax);
    if (result instanceof Uint8Array) return this.#events.onMessage(result, "copy");
    const text = result
      ? `grpc: failed to decompress the received message: ${result.error}`
      : "grpc: compressed flag set with identity or empty encoding";
    this.#giveUp(ErrorCode.cancel, internal(text));
  }

  #prefix(message: Uint8Array): Uint8Array {
    return messagePrefix(this.#options.gzipped ? 1 : 0, message.length);
  }

  get #receiveBytesMax(): number {
    const { messageBytesMax } = this.#connection.options;
    return Math.min(messageBytesMax, this.#options.receiveBytesMax ?? messageBytesMax);
  }

  get #incomplete(): boolean {
    return this.#reader !== undefined && this.#reader.bufferedBytes > 0;
  }

  #read(bytes: Uint8Array, start: number, end: number): void {
    if (this.#reader === undefined && isOneMessage(bytes, start, end)) {
      if (!this.announced(end - start - PREFIX_BYTES)) return;
      this.message(bytes[start]!, bytes.subarray(start + PREFIX_BYTES, end), "copy");
      return;
    }
    this.#reader ??= new MessageReader();
    this.#reader.feed(bytes, start, end, this);
  }

  #giveUp(code: number, status: GrpcStatus): void {
    if (!this.#open) return;
    if (this.#stream !== undefined) this.#connection.http.reset(this.#stream, code);
    this.#end(status, NO_METADATA);
  }

  #resetStatus(code: number, origin: ResetOrigin): GrpcStatus {
    if (origin === "connection" && code !== ErrorCode.refusedStream) {
      return this.#connection.lostStatus();
    }
    if (origin === "connection") {
      const message = "the stream is rejected because server is draining the connection";
      return { code: Code.unavailable, message, isUnprocessed: true };
    }
    const { nowMs } = this.#connection;
    const late = this.deadlineMs !== undefined && this.deadlineMs <= nowMs;
    const status = RESET_CODES[code] ?? Code.unknown;
    const message = `stream terminated by RST_STREAM with error code: ${errorName(code)}`;
    return {
      code: late && status === Code.canceled ? Code.deadlineExceeded : status,
      message,
      isUnprocessed: code === ErrorCode.refusedStream,
    };
  }

  #end(status: GrpcStatus, trailers: Metadata): void {
    if (!this.#open) return;
    this.#open = false;
    this.#reader?.stop();
    this.#connection.forget(this);
    this.#events.onEnd(status, trailers);
  }
}

function internal(message: string): GrpcStatus {
  return { code: Code.internal, message };
}

function frame(prefix: Uint8Array, message: Uint8Array): Uint8Array {
  const framed = allocBytes(PREFIX_BYTES + message.length);
  framed.set(prefix);
  framed.set(message, PREFIX_BYTES);
  return framed;
}

/** Status codes for HTTP/2 error codes, as grpc-go maps them. */
const RESET_CODES: readonly number[] = [
  Code.internal,
  Code.internal,
  Code.internal,
  Code.resourceExhausted,
  Code.internal,
  Code.internal,
  Code.internal,
  Code.unavailable,
  Code.canceled,
  Code.internal,
  Code.internal,
  Code.resourceExhausted,
  Code.permissionDenied,
  Code.internal,
];

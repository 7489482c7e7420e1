import { concatBytes } from "../../common/base/index.ts";
import {
  type Connection,
  EncodedField,
  type Message,
  messageLength,
  type Ownership,
  type Stream,
} from "../http2/index.ts";
import { fail } from "../proto/index.ts";
import type { ServerCall } from "./call.ts";
import { CallHooks } from "./call-hooks.ts";
import { type Caller, callerOf } from "./caller.ts";
import { Expiring } from "./deadlines.ts";
import { type LargeRequest, SMALL_MESSAGE_BYTES } from "./large-requests.ts";
import { type StreamHandler, ignore } from "./stream-handler.ts";
import {
  isOneMessage,
  MessageReader,
  type MessageSink,
  messagePrefix,
  PREFIX_BYTES,
} from "./message-reader.ts";
import { encodeMetadata, type Metadata } from "./metadata.ts";
import { CONTENT_TYPE_GRPC, type RequestHead } from "./request-head.ts";
import type { GrpcServerConnection } from "./server.ts";
import { CANCELED, Code, encodeMessage, type GrpcStatus, OK } from "./status.ts";

/** Longer replies are not compressed: that would block the event loop. */
const GZIP_BYTES_MAX = 1024 * 1024;
/**
 * The most bytes of request messages that one connection may hold beyond its reservations. The call
 * that exceeds this is ended with ResourceExhausted. A client that obeys flow control needs 30,000
 * large requests at once to get there.
 */
const PARTIAL_BYTES_MAX = 64 * 1024 * 1024;
/** The longest message that is sent, as in etcd. From 4 GiB on, its length would be sent wrong. */
const SENT_BYTES_MAX = 2 ** 31 - 1;

const STATUS_200 = new EncodedField(":status", "200");
const GRPC_STATUS_OK = new EncodedField("grpc-status", "0", { recurring: true });
const ENCODING_GZIP = new EncodedField("grpc-encoding", "gzip", { recurring: true });
const NO_MESSAGE = new EncodedField("grpc-message", "", { recurring: true });

const HEAD = [STATUS_200, CONTENT_TYPE_GRPC];
const OK_TRAILERS = [GRPC_STATUS_OK, NO_MESSAGE];

/**
 * The trailers with a call's status. gRPC lets a server omit an empty `grpc-message`, but etcd
 * sends it, and Erlang's eetcd recognizes a status only by both fields in this order.
 */
export function statusFields({ code, message }: GrpcStatus): EncodedField[] {
  return [
    code === Code.ok ? GRPC_STATUS_OK : new EncodedField("grpc-status", code.toString()),
    message === "" ? NO_MESSAGE : new EncodedField("grpc-message", encodeMessage(message)),
  ];
}

export const DEADLINE_EXCEEDED: GrpcStatus = {
  code: Code.deadlineExceeded,
  message: "context deadline exceeded",
};

/** A gRPC call on an HTTP/2 stream. */
export class GrpcCall extends Expiring implements ServerCall, StreamHandler, MessageSink {
  readonly #connection: GrpcServerConnection;
  readonly #http: Connection<StreamHandler>;
  readonly #stream: Stream<StreamHandler>;
  readonly #head: RequestHead;
  #reader: MessageReader | undefined = undefined;
  /** The large message that is arriving. That of a write stays until the call ends. */
  #large: LargeRequest | undefined = undefined;
  #defersLarge = false;
  /** Bytes of a message that is incomplete or waits, as counted in the connection's total. */
  #partialBytes = 0;
  /**
   * The decompressed bytes of the messages in the latest frame. Together they may not exceed the
   * limit of one message, because a frame is served in one turn and could hold eight compressed
   * messages of the maximum size.
   */
  #expandedBytes = 0;
  #headSent = false;
  #open = true;
  context: unknown = undefined;
  readonly hooks: CallHooks;
  onMessage: (message: Uint8Array, call: ServerCall) => void = ignore;
  onHalfClose: (call: ServerCall) => void = ignore;
  onClose: (status: GrpcStatus) => void = ignore;
  onDrain: (call: ServerCall) => void = ignore;

  constructor(connection: GrpcServerConnection, stream: Stream<StreamHandler>, head: RequestHead) {
    super();
    this.#connection = connection;
    this.#http = connection.http;
    this.#stream = stream;
    this.#head = head;
    head.stats ??= connection.service.options.stats?.get(head.path);
    this.hooks = new CallHooks(head.stats);
  }

  get path(): string {
    return this.#head.path;
  }

  get caller(): Caller {
    const head = this.#head;
    head.caller ??= callerOf(this.#connection.remote, head.metadata, this.#connection.commonName);
    return head.caller;
  }

  get localAddress(): string {
    return this.#connection.local;
  }

  get metadata(): Metadata {
    return this.#head.metadata;
  }

  get isOpen(): boolean {
    return this.#open;
  }

  get bufferedBytes(): number {
    return this.#stream.queuedBytes;
  }

  get connectionBufferedBytes(): number {
    return this.#http.queuedBytes;
  }

  whenCapacity(work: () => void): void {
    if (!this.#open) return;
    // From here on the call may wait for its client, which must not delay other clients.
    if (this.#large !== undefined) this.#connection.largeRequests.leaveServer(this.#large);
    const { answers } = this.#connection;
    if (answers.isFull) this.end(fail("tooManyRequests"));
    else answers.add(this, work);
  }

  deferLargeMessages(): void {
    this.#defersLarge = true;
  }

  admitLargeMessages(): void {
    this.#defersLarge = false;
    if (this.#large !== undefined) this.#connection.largeRequests.reserve(this.#large);
  }

  reply(message: Message, ownership: Ownership = "copy"): void {
    if (!this.#open || !this.#sendMessage(message, ownership)) return;
    this.#finish(OK);
    this.#http.sendTrailers(this.#stream, OK_TRAILERS);
  }

  send(message: Message, ownership: Ownership = "copy"): boolean {
    if (!this.#open || !this.#sendMessage(message, ownership)) return false;
    return this.#http.canSend(this.#stream);
  }

  end(status: GrpcStatus, trailers?: Iterable<readonly [string, string]>): void {
    if (!this.#open) return;
    this.#finish(status);
    const fields = statusFields(status);
    if (trailers !== undefined) fields.push(...encodeMetadata(trailers));
    if (this.#headSent) this.#http.sendTrailers(this.#stream, fields);
    else this.#http.sendHead(this.#stream, [STATUS_200, this.#head.contentType, ...fields], true);
  }

  // --- StreamHandler ----------------------------------------------------------------------------

  data(bytes: Uint8Array, start: number, end: number, last: boolean): void {
    if (!this.#takesInput) return;
    this.#expandedBytes = 0;
    if (start < end) this.#read(bytes, start, end);
    // A client that does not read its answers may not send more requests either.
    if (this.#stream.queuedBytes > 0 && !this.#http.canSend(this.#stream)) {
      this.#http.streamWindows.pause(this.#stream);
    }
    if (last && this.#takesInput) this.#halfClose();
  }

  reset(): void {
    if (this.#open) this.#finish(CANCELED);
  }

  writable(): void {
    if (!this.#open) return;
    this.#http.streamWindows.resume(this.#stream);
    this.onDrain(this);
  }

  override expired(): void {
    this.end(DEADLINE_EXCEEDED);
  }

  // --- Messages --------------------------------------------------------------------------------

  /** A write has one message, so what follows a large one is ignored, even while that one waits. */
  get #takesInput(): boolean {
    return this.#open && this.#large?.serve === undefined;
  }

  announced(length: number): boolean {
    const max = this.#connection.service.options.messageBytesMax;
    if (!this.#takesInput) return false;
    if (length <= max) {
      if (length > SMALL_MESSAGE_BYTES) {
        const isDeferred = this.#defersLarge;
        this.#large = this.#connection.largeRequests.begin(this.#stream, length, { isDeferred });
      }
      return true;
    }
    const message = `grpc: received message larger than max (${length} vs. ${max})`;
    this.end({ code: Code.resourceExhausted, message });
    return false;
  }

  message(flag: number, bytes: Uint8Array): void {
    if (!this.#open) return;
    if (this.#large === undefined) return this.#decode(flag, bytes);
    const { largeRequests, service } = this.#connection;
    if (service.options.writeMethods?.has(this.path)) {
      // A message of several frames has its own buffer, so it needs no copy.
      this.#account(bytes.length);
      return largeRequests.complete(this.#large, () => {
        this.#account(0);
        this.#decode(flag, bytes);
      });
    }
    this.#endLarge();
    this.#decode(flag, bytes);
  }

  #endLarge(): void {
    if (this.#large !== undefined) this.#connection.largeRequests.end(this.#large);
    this.#large = undefined;
  }

  #decode(flag: number, bytes: Uint8Array): void {
    if (flag === 0) this.#deliver(bytes);
    else this.#compressedMessage(flag, bytes);
  }

  #deliver(message: Uint8Array): void {
    this.hooks.received(message);
    this.onMessage(message, this);
  }

  #read(bytes: Uint8Array, start: number, end: number): void {
    if (this.#reader === undefined && isOneMessage(bytes, start, end)) {
      if (!this.announced(end - start - PREFIX_BYTES)) return;
      this.message(bytes[start]!, bytes.subarray(start + PREFIX_BYTES, end));
      return;
    }
    this.#reader ??= new MessageReader();
    const { largeRequests } = this.#connection;
    if (this.#large !== undefined && largeRequests.mustRefuse(this.#large)) {
      return this.end(fail("tooManyRequests"));
    }
    this.#reader.feed(bytes, start, end, this);
    if (this.#takesInput) {
      const { bufferedBytes } = this.#reader;
      this.#account(bufferedBytes);
      if (this.#large !== undefined) largeRequests.advanced(this.#large, bufferedBytes);
    }
    const isOverfull =
      this.#connection.partialBytes > PARTIAL_BYTES_MAX + largeRequests.coveredBytes;
    // A call that holds nothing may have been served already.
    if (isOverfull && this.#partialBytes > 0) {
      this.end({ code: Code.resourceExhausted, message: "grpc: too many unfinished messages" });
    }
  }

  #account(partialBytes: number): void {
    this.#connection.partialBytes += partialBytes - this.#partialBytes;
    this.#partialBytes = partialBytes;
  }

  #halfClose(): void {
    // A body that ends within a message is an error. As in grpc-go, one that ends within the five
    // bytes of a message's prefix is a normal half-close.
    if (this.#partialBytes >= PREFIX_BYTES) {
      this.end({ code: Code.unknown, message: "unexpected EOF" });
    } else this.onHalfClose(this);
  }

  #compressedMessage(flag: number, bytes: Uint8Array): void {
    const expanded = this.#expand(flag, bytes);
    if (expanded instanceof Uint8Array) return this.#deliver(expanded);
    this.end(expanded);
  }

  #expand(flag: number, bytes: Uint8Array): Uint8Array | GrpcStatus {
    if (flag !== 1) return internal(`grpc: received unexpected payload format ${flag}`);
    if (this.#head.encoding === "") {
      return internal("grpc: compressed flag set with identity or empty encoding");
    }
    const { gzip, messageBytesMax } = this.#connection.service.options;
    const result = gzip.expand(bytes, messageBytesMax);
    if (result instanceof Uint8Array) {
      this.#expandedBytes += result.length;
      if (this.#expandedBytes <= messageBytesMax) return result;
    } else if (result.error !== "too large") {
      return internal(`grpc: failed to decompress the message: ${result.error}`);
    }
    const message = `grpc: received message after decompression larger than max ${messageBytesMax}`;
    return { code: Code.resourceExhausted, message };
  }

  /** Returns false if the message is too long. The call has ended then. */
  #sendMessage(message: Message, ownership: Ownership): boolean {
    const length = messageLength(message);
    if (length > SENT_BYTES_MAX) {
      const text = `grpc: trying to send message larger than max (${length} vs. ${SENT_BYTES_MAX})`;
      this.end({ code: Code.resourceExhausted, message: text });
      return false;
    }
    if (!this.#headSent) this.#sendHead();
    this.hooks.sent(message);
    if (this.#head.encoding !== "" && length > 0 && length <= GZIP_BYTES_MAX) {
      const whole = message instanceof Uint8Array ? message : concatBytes(message);
      const small = this.#connection.service.options.gzip.compress(whole);
      this.#http.sendData(this.#stream, messagePrefix(1, small.length), small, "owned");
    } else this.#http.sendData(this.#stream, messagePrefix(0, length), message, ownership);
    return true;
  }

  #sendHead(): void {
    this.#headSent = true;
    const { encoding, contentType } = this.#head;
    if (encoding === "" && contentType === CONTENT_TYPE_GRPC) {
      this.#http.sendHead(this.#stream, HEAD, false);
      return;
    }
    const fields = [STATUS_200, contentType];
    if (encoding !== "") fields.push(ENCODING_GZIP);
    this.#http.sendHead(this.#stream, fields, false);
  }

  #finish(status: GrpcStatus): void {
    this.#open = false;
    this.hooks.ended(status);
    this.#connection.service.deadlines.remove(this);
    this.#connection.answers.forget(this);
    this.#reader?.stop();
    this.#endLarge();
    this.#account(0);
    this.onClose(status);
  }
}

function internal(message: string): GrpcStatus {
  return { code: Code.internal, message };
}

import type { Message, Ownership } from "../http2/index.ts";
import type { CallHooks } from "./call-hooks.ts";
import type { Caller } from "./caller.ts";
import type { Metadata } from "./metadata.ts";
import type { GrpcStatus } from "./status.ts";

/**
 * One call, as the application serves it. The application sets the callbacks in its `CallHandler`.
 * Callbacks for requests get the call as an argument, so that one function can serve all calls.
 */
export interface ServerCall {
  readonly path: string;
  readonly metadata: Metadata;
  readonly caller: Caller;
  /** Address and port at which the server got the call, if the transport knows them. */
  readonly localAddress?: string;
  /** The deadline, in the clock of the connection's `nowMs`; undefined without one. */
  readonly deadlineMs: number | undefined;
  /** False after the call has ended in any way. */
  readonly isOpen: boolean;
  /** Bytes of the answer that were not sent yet. */
  readonly bufferedBytes: number;
  /** The unsent bytes of all calls on this call's connection, if calls share a connection. */
  readonly connectionBufferedBytes?: number;
  /** For the application's own use. */
  context: unknown;
  readonly hooks: CallHooks;

  /**
   * Called with each request message. The bytes are valid during the callback. A long message has
   * its own buffer from `spareMemory`, which the callback may give back when it is done with it.
   */
  onMessage: (message: Uint8Array, call: ServerCall) => void;
  /** The client has sent all its messages. */
  onHalfClose: (call: ServerCall) => void;
  /** Called once when the call has ended in any way, also within `reply`, `send` and `end`. */
  onClose: (status: GrpcStatus) => void;
  /** Called when there is capacity again after `send` has returned false. */
  onDrain: (call: ServerCall) => void;

  /**
   * Calls `work`, which makes an answer, when the client has read most of its earlier answers and
   * the turn of the event loop has time left. `work` is not called if the call ends first. If too
   * many calls of the client are waiting, the call is refused instead. A call without this method
   * always has capacity.
   */
  whenCapacity?(work: () => void): void;
  /** That work may set this if its answer takes several turns, but little memory. */
  hasSmallAnswer?: boolean;
  /**
   * Stops large messages by flow control, so that a call that cannot be served yet takes no memory
   * that other calls wait for. Call it when the call begins, and `admitLargeMessages` once later.
   */
  deferLargeMessages?(): void;
  admitLargeMessages?(): void;
  /** Answers a unary call with one message and the status OK. */
  reply(message: Message, ownership?: Ownership): void;
  /** Sends a message of a stream. If it returns false, wait for `onDrain` before the next one. */
  send(message: Message, ownership?: Ownership): boolean;
  /** Ends the call. */
  end(status: GrpcStatus, trailers?: Iterable<readonly [string, string]>): void;
}

/** Called when a request's header list was received and is valid. */
export type CallHandler = (call: ServerCall) => void;

/** A request over HTTP/2 that is not a gRPC call. */
export interface PlainCall {
  readonly method: string;
  readonly path: string;
  /** Address and port of the client; "@" for a client on a unix socket. */
  readonly remote: string;
  /** All fields, with the pseudo-fields. Values are byte strings. */
  readonly fields: readonly { readonly name: string; readonly value: string }[];
  readonly isOpen: boolean;
  readonly bufferedBytes: number;

  /** Called with each part of the body. The bytes are valid during the callback. */
  onData: (bytes: Uint8Array) => void;
  onEnd: () => void;
  onCancel: () => void;
  onDrain: () => void;

  /**
   * Calls `work`, which makes an answer, when the client has read most of its earlier answers and
   * the turn has time left. `work` is not called if the call ends first, or if too many calls are
   * waiting: then the stream is reset.
   */
  whenCapacity(work: () => void): void;
  /**
   * Gives up the slot that `whenCapacity` took, for a call whose answer may take arbitrarily long.
   * Later work of the call still waits in the queue, but holds no slot.
   */
  releaseCapacity(): void;
  /** Gives up the slot only until the next `whenCapacity`. */
  yieldCapacity(): void;
  /** Stops the client's body by flow control. Call `resume` later, also if the call ends. */
  pause(): void;
  resume(): void;
  /** Sends the head of the answer. With `last` the answer has no body. */
  respond(
    status: number,
    fields: Iterable<readonly [string, string]>,
    options?: { last: boolean },
  ): void;
  /** Sends a part of the body. If it returns false, wait for `onDrain` before the next one. */
  write(bytes: Uint8Array, ownership?: Ownership): boolean;
  end(): void;
}

export type PlainHandler = (call: PlainCall) => void;

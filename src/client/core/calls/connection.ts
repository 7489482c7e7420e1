import type { ClientCallOptions } from "../../../wire/grpc/index.ts";
import { CODE, codeName, type ErrorName, fail } from "../../../wire/proto/index.ts";
import type { TlsTexts } from "../../../wire/tls/index.ts";

export const USER_AGENT = "grpc-node-quord/1.0";

/**
 * What the client needs of a connection. Bytes are single messages, without the gRPC frame.
 */
export interface ClientConnection {
  /** Rejects with `StatusError`. */
  unary(path: string, request: Uint8Array, call: CallOptions): Promise<Uint8Array>;
  stream(path: string, call: CallOptions): ByteStream;
  /** False once the connection is broken or the server closes it: dial again. */
  readonly usable: boolean;
  /** True if the connection has as many open streams as the server allows. */
  readonly isFull?: boolean;
  /**
   * True if the server has been silent, and has not yet answered the probe that tests whether it is
   * alive. Probes are sent only if `DialOptions.silenceMs` is set.
   */
  readonly isSuspect?: boolean;
  /** True while a unary call waits for its answer. */
  readonly isWaiting?: boolean;
  /** When bytes of the server last arrived, by `performance.now()`. */
  readonly heardMs?: number;
  readonly peer: ConnectionInfo;
  close(): void;
  /** Closes the connection after its last call has ended. */
  closeWhenIdle?(): void;
}

export interface CallOptions extends Pick<ClientCallOptions, "gzipped" | "receiveBytesMax"> {
  /** The gRPC metadata to send. Its names must be in lower case. */
  readonly metadata: Readonly<Record<string, string>>;
  /** Milliseconds from now until the call fails with DeadlineExceeded. */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** Both halves of a stream. */
export interface ByteStream {
  send(message: Uint8Array): void;
  /** Tells the server that the client sends no more messages. Responses can still arrive. */
  end(): void;
  /**
   * The next message; undefined if the server has ended the stream without an error. Rejects with
   * `StatusError`.
   */
  next(): Promise<Uint8Array | undefined>;
  cancel(): void;
}

export interface ConnectionInfo {
  readonly remote: string;
  readonly local: string;
  readonly secure: boolean;
}

/** How to reach a server. */
export interface DialOptions {
  /** Time to connect; 20 seconds if undefined. */
  readonly timeoutMs?: number;
  /** The server is pinged after it has sent nothing for this time; 0 never pings. */
  readonly keepAliveMs: number;
  /** How long the answer to a ping may take; 0 is 20 seconds. */
  readonly keepAliveTimeoutMs: number;
  /** Pings also while no call is open. */
  readonly pingsWhenIdle?: boolean;
  /** A server that has calls open, and answers nothing for this time, is disconnected. */
  readonly silenceMs?: number | undefined;
  /** The address to connect to. TLS and `:authority` still use the endpoint's name. */
  readonly ip?: string | undefined;
  /** Called once if an open connection ends for another reason than `close`. */
  readonly onLost?: ((reason: string) => void) | undefined;
  /** Aborts the attempt to connect. */
  readonly signal?: AbortSignal;
  readonly receiveBytesMax: number;
  readonly sendBytesMax: number;
  readonly tls: ClientTls | undefined;
  /** If true, the client certificate in `tls` is not sent to the server. */
  readonly hidesCertificate?: boolean;
}

export interface ClientTls extends TlsTexts {
  /** The name the server's certificate must carry, when it is not the endpoint's host. */
  readonly serverName?: string | undefined;
  readonly unverified?: boolean | undefined;
}

/** Opens a connection. Rejects with an error whose message is the reason, as Go would say it. */
export type Dial = (endpoint: string, options: DialOptions) => Promise<ClientConnection>;

/** The status of a failed call. */
export class StatusError extends Error {
  readonly code: number;
  /** True if the server has not begun the call. Even a write can then be sent to another server. */
  readonly isUnprocessed: boolean;
  /** An encoded google.rpc.Status, if the server has ended a unary call with one. */
  readonly details: Uint8Array | undefined;

  constructor(code: number, message: string, isUnprocessed = false, details?: Uint8Array) {
    super(message);
    this.code = code;
    this.isUnprocessed = isUnprocessed;
    this.details = details;
  }

  /** The message with its status code, as gRPC libraries print it. */
  get withCode(): string {
    return `rpc error: code = ${codeName(this.code)} desc = ${this.message}`;
  }

  /** Whether the member, or the connection to it, has failed. The request itself may be valid. */
  get isOutage(): boolean {
    const { code } = this;
    return code === CODE.unavailable || code === CODE.deadlineExceeded || code === CODE.canceled;
  }

  /** Whether this is the error of etcd with that name. */
  is(name: ErrorName): boolean {
    return this.message === fail(name).message;
  }
}

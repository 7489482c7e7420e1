import type { HeaderList } from "./headers.ts";
import type { KeepaliveOptions, PingPolicy } from "./keepalive.ts";
import type { BufferPool } from "./output.ts";
import type { Stream } from "./stream.ts";
import type { Role } from "./stream-table.ts";

/** What ended a stream early. */
export type ResetOrigin = "peer" | "us" | "connection";

/** The callbacks of a connection. They are called only from within its own functions. */
export interface ConnectionHandler<Owner> {
  /** Called with the first header list of a stream. On servers the stream is new. */
  head(stream: Stream<Owner>, list: HeaderList, last: boolean): void;
  /** Called with the trailers of a stream. */
  trailers(stream: Stream<Owner>, list: HeaderList): void;
  /**
   * Called with each part of a body. `bytes[start, end)` is valid during the callback, and may be
   * empty when `last`.
   */
  data(stream: Stream<Owner>, bytes: Uint8Array, start: number, end: number, last: boolean): void;
  /** The stream was reset or its connection was closed. */
  reset(stream: Stream<Owner>, code: number, origin: ResetOrigin): void;
  /** The stream has capacity again after `canSend` has returned false. */
  writable(stream: Stream<Owner>): void;
  /**
   * There is output to take, or the connection has closed. Called once until the output is taken,
   * but again for further output while only answers to pings are pending.
   */
  wantsFlush(): void;
  /** The peer has sent SETTINGS, or has announced its shutdown with GOAWAY. */
  peerChanged(): void;
}

export interface ConnectionOptions<Owner> {
  readonly role: Role;
  readonly handler: ConnectionHandler<Owner>;
  readonly pool: BufferPool;
  /** The time in milliseconds, of the clock that is used in all calls. It must never go back. */
  readonly nowMs: number;
  readonly keepalive: KeepaliveOptions;
  /** For servers: how often clients may ping. */
  readonly pingPolicy?: PingPolicy;
  /** For servers: the limit of open streams. It may be Infinity. */
  readonly streamsMax?: number;
}

/** Why a connection closed: an HTTP/2 error code, and a text. */
export interface CloseReason {
  readonly code: number;
  readonly text: string;
  /** Whether the peer has closed the connection. */
  readonly byPeer: boolean;
}

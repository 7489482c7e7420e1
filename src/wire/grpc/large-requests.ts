/**
 * Back-pressure for request messages that are longer than a frame. A message waits twice, each time
 * in the order of arrival:
 *
 * 1. Before it is received, it reserves its whole length in its connection, so that it can always
 *    be completed. Until then, flow control holds its stream.
 * 2. When it is complete, a write waits until the server works on few enough bytes of writes. Only
 *    complete messages count there, so a client that stalls delays no other connection.
 */
import type { Stream } from "../http2/index.ts";
import { ByteSemaphore, type Claim } from "./byte-semaphore.ts";
import type { StreamHandler } from "./stream-handler.ts";

/** Messages up to this length never wait. */
export const SMALL_MESSAGE_BYTES = 16 * 1024;
/** Messages up to this length have queues of their own, so that they do not wait for longer ones. */
const MEDIUM_MESSAGE_BYTES = 128 * 1024;
/** Bytes of each size class that a connection may reserve: twice its window. */
const CONNECTION_BYTES = 8 * 1024 * 1024;
/** How far that bound grows while the messages that have a reservation stall. */
const EXTRA_BYTES_MAX = 32 * 1024 * 1024;
/** Bytes of each size class that the server works on. Its queues for writes refuse only far more. */
const SERVER_BYTES = 24 * 1024 * 1024;

/** A semaphore for each size class. */
export type SizeClasses = Readonly<Record<"medium" | "long", ByteSemaphore>>;

/** The semaphores that all connections of a server share. */
export function serverSemaphores(): SizeClasses {
  const capacity = (): number => SERVER_BYTES;
  return { medium: new ByteSemaphore(capacity), long: new ByteSemaphore(capacity) };
}

export interface LargeRequestsOptions {
  readonly server: SizeClasses;
  readonly windows: Record<"hold" | "release", (stream: Stream<StreamHandler>) => void>;
  /** Called when `step` has to be called in a later turn. */
  readonly wantsTurn: (() => void) | undefined;
}

/** One message, from its prefix until `LargeRequests.end`. */
export interface LargeRequest {
  readonly stream: Stream<StreamHandler>;
  readonly sizeClass: keyof SizeClasses;
  readonly ofConnection: Claim;
  readonly ofServer: Claim;
  /** Set when the message is complete. */
  serve: (() => void) | undefined;
}

/** The large request messages of one connection. */
export class LargeRequests {
  readonly #options: LargeRequestsOptions;
  readonly #own: SizeClasses;
  /** Incomplete messages that have their reservation. */
  readonly #arriving = new Set<LargeRequest>();
  /** Messages whose wait is over. It ends within another call's reply, where no handler may run. */
  readonly #ready = new Set<LargeRequest>();
  #extraBytes = 0;
  #hasAdvanced = false;

  constructor(options: LargeRequestsOptions) {
    this.#options = options;
    // While the server is busy, each connection has one message under way, so they take turns.
    const before = (shared: ByteSemaphore): ByteSemaphore =>
      new ByteSemaphore(() => (shared.hasWaiting ? 0 : CONNECTION_BYTES) + this.#extraBytes);
    this.#own = { medium: before(options.server.medium), long: before(options.server.long) };
  }

  get reservedBytes(): number {
    return this.#own.medium.heldBytes + this.#own.long.heldBytes;
  }

  /** The prefix of a message has arrived. A deferred one is held until the caller calls `reserve`. */
  begin(
    stream: Stream<StreamHandler>,
    bytes: number,
    { isDeferred }: { isDeferred: boolean },
  ): LargeRequest {
    const request: LargeRequest = {
      stream,
      sizeClass: bytes <= MEDIUM_MESSAGE_BYTES ? "medium" : "long",
      ofConnection: { bytes, granted: () => this.#reserved(request) },
      ofServer: { bytes, granted: () => this.#serveSoon(request) },
      serve: undefined,
    };
    if (isDeferred) this.#options.windows.hold(stream);
    else this.reserve(request);
    return request;
  }

  /** Reserves the length of a message, or holds its stream until then. */
  reserve(request: LargeRequest): void {
    if (this.#own[request.sizeClass].acquire(request.ofConnection)) this.#reserved(request);
    else this.#options.windows.hold(request.stream);
  }

  /** A part of the message has arrived. */
  advanced(request: LargeRequest): void {
    this.#hasAdvanced ||= this.#arriving.has(request);
  }

  /** The message is complete. Calls `serve` at once or from `step`, unless `end` comes first. */
  complete(request: LargeRequest, serve: () => void): void {
    request.serve = serve;
    if (this.#arriving.delete(request) && this.#enterServer(request)) serve();
  }

  /** Frees the request's share of the server, but not its reservation in the connection. */
  leaveServer({ sizeClass, ofServer }: LargeRequest): void {
    this.#options.server[sizeClass].release(ofServer);
  }

  /** Frees all that the request holds, and ends its waits. */
  end(request: LargeRequest): void {
    this.#arriving.delete(request);
    this.#ready.delete(request);
    this.#options.windows.release(request.stream);
    this.leaveServer(request);
    this.#own[request.sizeClass].release(request.ofConnection);
  }

  get canStep(): boolean {
    return this.#ready.size > 0;
  }

  /** Serves the oldest message whose wait is over. Call this only if `canStep`. */
  step(): void {
    const [request] = this.#ready;
    this.#ready.delete(request!);
    request!.serve!();
  }

  /**
   * Lets more messages in if none of those with a reservation has advanced since the last tick. A
   * proxy may carry the calls of a stalled client and of others on one connection.
   */
  tick(): void {
    const { medium, long } = this.#own;
    const isStalled = this.#arriving.size > 0 && !this.#hasAdvanced;
    this.#hasAdvanced = false;
    if (this.#arriving.size === 0) this.#extraBytes = 0;
    if (isStalled && (medium.hasWaiting || long.hasWaiting)) {
      this.#extraBytes = Math.min(this.#extraBytes + CONNECTION_BYTES, EXTRA_BYTES_MAX);
    }
    // The capacity has also grown if the server is no longer busy.
    medium.grantWaiting();
    long.grantWaiting();
  }

  #reserved(request: LargeRequest): void {
    if (request.serve === undefined) this.#arriving.add(request);
    else if (this.#enterServer(request)) this.#serveSoon(request);
    // The grant comes last, because it may close a connection whose output is unread.
    this.#options.windows.release(request.stream);
  }

  #enterServer({ sizeClass, ofServer }: LargeRequest): boolean {
    return this.#options.server[sizeClass].acquire(ofServer);
  }

  #serveSoon(request: LargeRequest): void {
    this.#ready.add(request);
    this.#options.wantsTurn?.();
  }
}

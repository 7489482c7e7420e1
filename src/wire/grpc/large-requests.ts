/**
 * Back-pressure for request messages that are longer than a frame. A message waits twice, each time
 * in the order of arrival:
 *
 * 1. Before it is received, it reserves its whole length in its connection, so that it can always
 *    be completed. Until then, flow control holds its stream (`reservations.ts`).
 * 2. When it is complete, a write waits until the server works on few enough bytes of writes. Only
 *    complete messages count there, so a client that stalls delays no other connection.
 */
import type { Stream } from "../http2/index.ts";
import { ByteSemaphore, type Claim } from "./byte-semaphore.ts";
import { RESERVED_BYTES, Reservations, type ReservationsOptions } from "./reservations.ts";
import type { StreamHandler } from "./stream-handler.ts";

/** Messages up to this length never wait. */
export const SMALL_MESSAGE_BYTES = 16 * 1024;
/** Messages up to this length have queues of their own, so that they do not wait for longer ones. */
const MEDIUM_MESSAGE_BYTES = 128 * 1024;
/** Bytes of each size class that the server works on. Its queues for writes refuse only far more. */
const SERVER_BYTES = 24 * 1024 * 1024;
/** Bytes of large messages that the server may have, before enlarged reservations are refused. */
const ARRIVED_BYTES_MAX = 1024 * 1024 * 1024;
/** Bytes that a connection may have without spare memory, which a stalled client may have taken. */
const ASSURED_BYTES = 40 * 1024 * 1024;

type SizeClass = "medium" | "long";

/** What all connections of a server share. */
export interface LargeWrites extends Readonly<Record<SizeClass, ByteSemaphore>> {
  /** The sum of `LargeRequest.arrivedBytes`. */
  arrivedBytes: number;
}

export function newLargeWrites(): LargeWrites {
  const capacity = (): number => SERVER_BYTES;
  return {
    medium: new ByteSemaphore(capacity),
    long: new ByteSemaphore(capacity),
    arrivedBytes: 0,
  };
}

export interface LargeRequestsOptions extends ReservationsOptions {
  readonly server: LargeWrites;
  readonly isMemoryScarce: (() => boolean) | undefined;
  readonly spareBytes: (() => number) | undefined;
  readonly windows: Record<"hold" | "release", (stream: Stream<StreamHandler>) => void>;
  /** Called when `step` has to be called in a later turn. */
  readonly wantsTurn: (() => void) | undefined;
}

/** One message, from its prefix until `LargeRequests.end`. */
export interface LargeRequest {
  readonly stream: Stream<StreamHandler>;
  readonly sizeClass: SizeClass;
  readonly ofConnection: Claim;
  readonly ofServer: Claim;
  arrivedBytes: number;
  /** Set when the message is complete. */
  serve: (() => void) | undefined;
}

/** The large request messages of one connection. */
export class LargeRequests {
  readonly #options: LargeRequestsOptions;
  readonly #own: Readonly<Record<SizeClass, Reservations>>;
  /** Messages whose wait is over. It ends within another call's reply, where no handler may run. */
  readonly #ready = new Set<LargeRequest>();
  #arrivedBytes = 0;

  constructor(options: LargeRequestsOptions) {
    this.#options = options;
    const { medium, long } = options.server;
    this.#own = {
      medium: new Reservations(medium, options),
      long: new Reservations(long, options),
    };
  }

  get reservedBytes(): number {
    return this.#own.medium.heldBytes + this.#own.long.heldBytes;
  }

  /** The reserved bytes, but no more than have arrived, since anybody can announce a length. */
  get coveredBytes(): number {
    return Math.min(this.reservedBytes, this.#arrivedBytes);
  }

  /**
   * Whether an incomplete message must be refused, because the server has no room for enlarged
   * reservations. Holding it instead could block its connection forever.
   */
  mustRefuse({ sizeClass }: LargeRequest): boolean {
    if (!this.#own[sizeClass].isEnlarged || this.#arrivedBytes <= RESERVED_BYTES) return false;
    const { server, isMemoryScarce, spareBytes } = this.#options;
    if (server.arrivedBytes > ARRIVED_BYTES_MAX || isMemoryScarce?.() === true) return true;
    return this.#arrivedBytes > ASSURED_BYTES && server.arrivedBytes > (spareBytes?.() ?? Infinity);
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
      arrivedBytes: 0,
      serve: undefined,
    };
    if (isDeferred) this.#options.windows.hold(stream);
    else this.reserve(request);
    return request;
  }

  /** Reserves the length of a message, or holds its stream until then. */
  reserve(request: LargeRequest): void {
    const own = this.#own[request.sizeClass];
    if (own.acquire(request.ofConnection)) return this.#reserved(request);
    this.#options.windows.hold(request.stream);
    own.watch();
  }

  /** A part of the message has arrived, and makes `arrivedBytes` with the earlier ones. */
  advanced(request: LargeRequest, arrivedBytes: number): void {
    this.#count(request, arrivedBytes);
    this.#own[request.sizeClass].advanced(request.ofConnection);
  }

  /** The message is complete. Calls `serve` at once or from `step`, unless `end` comes first. */
  complete(request: LargeRequest, serve: () => void): void {
    request.serve = serve;
    this.advanced(request, request.ofConnection.bytes);
    const isReserved = this.#own[request.sizeClass].complete(request.ofConnection);
    if (isReserved && this.#enterServer(request)) serve();
  }

  /** Frees the request's share of the server, but not its reservation in the connection. */
  leaveServer({ sizeClass, ofServer }: LargeRequest): void {
    this.#options.server[sizeClass].release(ofServer);
  }

  /** Frees all that the request holds, and ends its waits. */
  end(request: LargeRequest): void {
    this.#count(request, 0);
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

  tick(): void {
    this.#own.medium.tick();
    this.#own.long.tick();
  }

  #count(request: LargeRequest, arrivedBytes: number): void {
    this.#arrivedBytes += arrivedBytes - request.arrivedBytes;
    this.#options.server.arrivedBytes += arrivedBytes - request.arrivedBytes;
    request.arrivedBytes = arrivedBytes;
  }

  #reserved(request: LargeRequest): void {
    const own = this.#own[request.sizeClass];
    if (request.serve === undefined) own.expect(request.ofConnection);
    else if (this.#enterServer(request)) this.#serveSoon(request);
    // Output comes last, because it may close a connection whose output is unread.
    this.#options.windows.release(request.stream);
    own.watch();
  }

  #enterServer({ sizeClass, ofServer }: LargeRequest): boolean {
    return this.#options.server[sizeClass].acquire(ofServer);
  }

  #serveSoon(request: LargeRequest): void {
    this.#ready.add(request);
    this.#options.wantsTurn?.();
  }
}

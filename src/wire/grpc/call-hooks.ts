import { type Message, messageLength } from "../http2/index.ts";
import type { MethodStats } from "./method-stats.ts";
import type { Span } from "./span.ts";
import type { GrpcStatus } from "./status.ts";

/** Follows one call; `CallHooks` describes the events. Messages are valid only during a method. */
export interface CallObserver {
  serving(request: Uint8Array): void;
  planned?(writes: PlannedWrites): void;
  sent(message: Message): void;
  ended(status: GrpcStatus): void;
}

/** The keys stay valid. */
export type PlannedWrites = readonly { readonly key: Uint8Array }[];

/**
 * Tells the metrics, the trace and the observers of a call what happens to it. Every transport
 * makes one when a call begins, and reports to it alone.
 */
export class CallHooks {
  /** The application sets this if it traces the call. The span ends with the call. */
  span: Span | undefined = undefined;
  readonly #stats: MethodStats | undefined;
  readonly #begunAt: number;
  /** Most calls have no observer, and are spared the list. */
  #observers: CallObserver[] | undefined = undefined;

  constructor(stats?: MethodStats) {
    this.#stats = stats;
    this.#begunAt = stats === undefined ? 0 : stats.begun();
  }

  observe(observer: CallObserver): void {
    (this.#observers ??= []).push(observer);
  }

  /** The transport has a whole request. It may still wait, or never be served. */
  received(request: Uint8Array): void {
    this.#stats?.received(request.length);
  }

  /** The application knows the caller, and is about to serve or refuse a request. */
  serving(request: Uint8Array): void {
    if (this.#observers !== undefined) for (const one of this.#observers) one.serving(request);
  }

  /** The application has found out which keys it will write, for a request that does not say. */
  planned(writes: PlannedWrites): void {
    if (this.#observers !== undefined) for (const one of this.#observers) one.planned?.(writes);
  }

  sent(message: Message): void {
    this.#stats?.sent(messageLength(message));
    if (this.#observers !== undefined) for (const one of this.#observers) one.sent(message);
  }

  /** The transport calls this once, after the last `sent`. */
  ended(status: GrpcStatus): void {
    this.#stats?.ended(status.code, this.#begunAt);
    this.span?.end(status);
    if (this.#observers !== undefined) for (const one of this.#observers) one.ended(status);
  }
}

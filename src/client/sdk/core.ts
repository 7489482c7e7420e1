import { concatBytes, EMPTY_BYTES } from "../../common/base/index.ts";
import { CODE, type Init } from "../../wire/proto/index.ts";
import { type CallContext, type Client, Deadline, type Unary, within } from "../core/index.ts";
import { withFutureHint } from "../history/index.ts";
import { ClosedError } from "./api/errors.ts";
import type { CallOptions, ReadOptions } from "./api/keys.ts";
import { duration } from "./arguments.ts";
import { publicError, throwIfAborted } from "./failures.ts";
import type { Library } from "./library.ts";

/** What a client shares with its namespaces. */
interface Shared {
  readonly library: Library;
  readonly timeoutMs: number;
  /** Functions that end the open watches, leases and registrations. */
  readonly closers: Set<() => Promise<void>>;
  closing?: Promise<void>;
}

/** Something that lasts until it is closed, its caller's signal aborts, or the client is closed. */
export interface Lifetime {
  readonly signal: AbortSignal;
  /** May be called any number of times. */
  readonly close: () => Promise<void>;
}

/**
 * Makes the calls of one key space: applies the client's timeout, and turns failures into the
 * public errors.
 */
export class Core {
  readonly rpc: Client;
  /** The whole prefix of the namespace. */
  readonly prefix: Uint8Array;
  readonly #shared: Shared;

  private constructor(rpc: Client, shared: Shared, prefix: Uint8Array = EMPTY_BYTES) {
    this.prefix = prefix;
    this.rpc = rpc;
    this.#shared = shared;
  }

  static of(rpc: Client, timeoutMs: number, library: Library): Core {
    return new Core(rpc, { library, timeoutMs, closers: new Set() });
  }

  /** The copy of the library that has made the client. */
  get library(): Library {
    return this.#shared.library;
  }

  namespace(prefix: Uint8Array): Core {
    return new Core(this.rpc.namespaced(prefix), this.#shared, concatBytes([this.prefix, prefix]));
  }

  async call<Q, R>(method: Unary<Q, R>, request: Init<Q>, options: ReadOptions): Promise<R> {
    const context = this.contextOf(options);
    const isWrite = method.retry === "once";
    try {
      return await this.rpc.call(method, request, context);
    } catch (error) {
      throw this.failure(withFutureHint(error, request), options.signal, { isWrite });
    }
  }

  /** Waits for work until the timeout or the signal of a call. */
  wait<T>(work: Promise<T>, options: CallOptions): Promise<T> {
    return within(work, this.contextOf(options), () => this.rpc.lateError()).catch((error) => {
      throw this.failure(error, options.signal);
    });
  }

  contextOf({ signal, timeoutMs, serializable }: ReadOptions): CallContext {
    const deadline = Deadline.in(duration(timeoutMs ?? this.#shared.timeoutMs, "timeoutMs"));
    return { signal: signal ?? undefined, deadline, requireLeader: serializable !== true };
  }

  /** Turns an error of the module `client/core` into the error that the caller gets. */
  failure(error: unknown, signal?: AbortSignal, kind?: { isWrite: boolean }): unknown {
    if (signal?.aborted === true) return signal.reason;
    return this.#shared.closing === undefined ? publicError(error, kind) : closed();
  }

  /**
   * Begins a `Lifetime`. Throws if the client is closed, or the signal has aborted. `cleanUp` runs
   * once, at the end.
   */
  lifetime(signal: AbortSignal | undefined, cleanUp?: () => Promise<unknown>): Lifetime {
    const { closers, closing } = this.#shared;
    throwIfAborted(signal);
    if (closing !== undefined) throw closed();
    const ending = new AbortController();
    let done: Promise<unknown> | undefined;
    const close = async (): Promise<void> => {
      signal?.removeEventListener("abort", close);
      ending.abort(signal?.aborted === true ? signal.reason : closed());
      // `cleanUp` may run a listener that calls `close` again, so `done` is set before it starts.
      await (done ??= Promise.resolve().then(cleanUp));
      closers.delete(close);
    };
    closers.add(close);
    signal?.addEventListener("abort", close);
    return { signal: ending.signal, close };
  }

  close(): Promise<void> {
    const shared = this.#shared;
    // `closing` is set before any listener of the user runs, so that none can open anything new.
    shared.closing ??= Promise.resolve().then(async () => {
      await Promise.all(Array.from(shared.closers, (close) => close()));
      this.rpc.close();
    });
    return shared.closing;
  }
}

const closed = (): ClosedError => new ClosedError("the client is closed", CODE.canceled);

import type { Chunks } from "./byte-stream.ts";

/** An object in a list. */
export interface StoredObject {
  readonly name: string;
  readonly bytes: number;
  /** When it was written, in milliseconds since 1970 by the store's clock, if the store says so. */
  readonly storedMs?: number | undefined;
}

/**
 * Named bytes. A name is a relative path with `/` between its parts. All calls fail with a
 * `StoreError`, with the error of `body`, or with the reason of their signal. What a proxy or the
 * empty mount point of a share says in the store's place is a failure, never an answer.
 */
export interface ObjectStore {
  /** The destination, for messages. It holds no secret. */
  readonly url: string;
  /**
   * Resolves when the store has proved that it has these bytes. Nobody ever sees a part of the
   * object, but after a failure it may exist. The chunks of `body` must not change afterwards, and
   * must not begin as a web page does.
   */
  put(name: string, body: Chunks, signal?: AbortSignal): Promise<void>;
  get(name: string, signal?: AbortSignal): Chunks;
  /** In bytes, as `list` would show it; undefined if there is no such object. One request. */
  sizeOf(name: string, signal?: AbortSignal): Promise<number | undefined>;
  /**
   * The objects whose names begin with `prefix`, at any depth, in no certain order. With `after`,
   * only names that sort behind it; the others cost nothing.
   */
  list(prefix: string, signal?: AbortSignal, after?: string): AsyncIterable<StoredObject>;
  /** A name that does not exist is no error. One that is refused fails the call after the others. */
  delete(names: readonly string[], signal?: AbortSignal): Promise<void>;
  /** Removes what killed processes left of uploads below `prefix` that began before `beforeMs`. */
  sweep(prefix: string, beforeMs: number, signal?: AbortSignal): Promise<void>;
}

/**
 * - `missing`: no such object
 * - `full`: no space, or a quota
 * - `refused`: wrong settings, credentials or rights; another try would fail in the same way
 * - `unavailable`: no answer, or a failure that may pass
 */
export type StoreProblem = "missing" | "full" | "refused" | "unavailable";

/** The message is for the user, and names the object and the cause. */
export class StoreError extends Error {
  readonly problem: StoreProblem;

  constructor(problem: StoreProblem, message: string) {
    super(message);
    this.problem = problem;
  }
}

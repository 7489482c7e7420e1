import type { Chunks } from "./byte-stream.ts";

/** An object in a list. */
export interface StoredObject {
  readonly name: string;
  readonly bytes: number;
  /** When it was written, in milliseconds since 1970 by the store's clock, if the store says so. */
  readonly storedMs?: number | undefined;
  /** Its storage class, or its owner and mode, suggest that a read would be refused. */
  readonly looksUnreadable?: boolean;
}

/**
 * A store of named objects. A name is a relative path with `/` between its parts. All calls fail
 * with a `StoreError`, with the error of `body`, or with the reason of their signal. A proxy's web
 * page, or the empty mount point of a network share, is reported as a failure and never taken for
 * the store's content.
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
  /** Reads only the first bytes of an object that is not empty, to prove that it can be read. */
  peek(name: string, signal?: AbortSignal): Promise<void>;
  /** The object's size in bytes, as `list` would show it; undefined if there is no such object. */
  sizeOf(name: string, signal?: AbortSignal): Promise<number | undefined>;
  /**
   * The objects whose names begin with `prefix`, at any depth, in no certain order. With `after`,
   * only names that sort after that name are listed, and the skipped ones cost nothing. With
   * `onRefusal`, a subfolder that this user may not read is reported to it and left out.
   */
  list(
    prefix: string,
    signal?: AbortSignal,
    after?: string,
    onRefusal?: (error: StoreError) => void,
  ): AsyncIterable<StoredObject>;
  /**
   * Deletes the objects. A missing name is no error. If a deletion is refused, further names are
   * still tried, and then the call fails.
   */
  delete(names: readonly string[], signal?: AbortSignal): Promise<void>;
  /** Removes the remains of unfinished uploads under `prefix` that began before `beforeMs`. */
  sweep(prefix: string, beforeMs: number, signal?: AbortSignal): Promise<void>;
}

/**
 * - `missing`: no such object
 * - `full`: no space, or a quota
 * - `refused`: wrong settings, credentials or rights; another try would fail in the same way
 * - `unavailable`: no answer, or a transient failure
 */
export type StoreProblem = "missing" | "full" | "refused" | "unavailable";

/** The message is for the user, and names the object and the cause. */
export class StoreError extends Error {
  readonly problem: StoreProblem;
  /** The system's or S3's name of the error, or else S3's status. Empty for other errors. */
  readonly code: string;

  constructor(problem: StoreProblem, message: string, code = "") {
    super(message);
    this.problem = problem;
    this.code = code;
  }

  /** Whether the store's folder is a file, or its bucket does not exist. */
  get isNoSuchPlace(): boolean {
    return this.code === "ENOTDIR" || this.code === "NoSuchBucket";
  }
}

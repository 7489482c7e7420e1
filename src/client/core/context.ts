import { after } from "../../common/timers/index.ts";
import { CODE } from "../../wire/proto/index.ts";
import { StatusError } from "./calls/connection.ts";
import type { Deadline } from "./deadline.ts";

/** The limits and the metadata of one call. */
export interface CallContext {
  /** Without a deadline the call may wait for ever. */
  readonly deadline?: Deadline | undefined;
  /** Cancels the call, also at the member. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Called before each attempt is sent; false cancels the call. Unlike `signal`, it does not
   * interrupt a running attempt.
   */
  readonly isWanted?: (() => boolean) | undefined;
  /** The timeout of one attempt. After it, a repeatable call goes to another member. */
  readonly attemptMs?: number | undefined;
  /**
   * If true, a member without a leader refuses the call, and ends the stream when it loses its
   * leader.
   */
  readonly requireLeader?: boolean | undefined;
  /** A longer answer fails with ResourceExhausted before it is read. */
  readonly receiveBytesMax?: number | undefined;
  /**
   * Additional gRPC metadata, with names in lower case. An entry replaces the client's own entry of
   * that name, even `token`.
   */
  readonly metadata?: Readonly<Record<string, string>> | undefined;
}

/** The error of a call whose signal has aborted. */
export const canceled = (): StatusError => new StatusError(CODE.canceled, "context canceled");

/** The error of a call whose deadline has passed. */
export const late = (isUnprocessed = false): StatusError =>
  new StatusError(CODE.deadlineExceeded, "context deadline exceeded", isUnprocessed);

/** Waits for `work`, but rejects at the deadline or the signal. The work itself goes on. */
export function within<T>(
  work: Promise<T>,
  { deadline, signal }: CallContext,
  lateError: () => Error = late,
): Promise<T> {
  const { promise, resolve, reject } = Promise.withResolvers<T>();
  const timer = after(deadline?.remainingMs ?? Infinity, () => reject(lateError()));
  const abort = (): void => reject(canceled());
  signal?.addEventListener("abort", abort);
  if (signal?.aborted === true) abort();
  work.then(resolve, reject);
  return promise.finally(() => {
    timer.stop();
    signal?.removeEventListener("abort", abort);
  });
}

import type { Init, Schema } from "../../../wire/proto/index.ts";
import type { StatusError } from "./connection.ts";

/**
 * Whether a call that the server may have executed can be sent again after an outage. A call that
 * the server has surely not begun is retried under both policies.
 */
export type RetryPolicy = "repeatable" | "once";

/** A method of the API, with its messages. */
export interface Method<Q, R> {
  readonly path: string;
  readonly request: Schema<Q>;
  readonly response: Schema<R>;
}

/** A call with one request and one answer. */
export interface Unary<Q, R> extends Method<Q, R> {
  readonly retry: RetryPolicy;
}

export function unary<Q, R>(method: Method<Q, R>, retry: RetryPolicy = "once"): Unary<Q, R> {
  return { ...method, retry };
}

/** Messages in both directions, decoded. */
export interface MessageStream<Q, R> {
  send(request: Init<Q>): void;
  end(): void;
  /**
   * Resolves with the next message, or with undefined when the server has ended the stream without
   * an error. Rejects with `StatusError`.
   */
  next(): Promise<R | undefined>;
  cancel(): void;
  /**
   * Tells the client why the stream has failed, so that the next stream gets a new token or another
   * member. Returns true if the token or the member was surely the cause, so that a new stream may
   * succeed.
   */
  report(error: StatusError): boolean;
}

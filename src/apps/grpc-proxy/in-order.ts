import type { GrpcStatus } from "../../wire/grpc/index.ts";
import { fail } from "../../wire/proto/index.ts";
import { streamStatusOf } from "./calls.ts";

/** Requests of one stream that may wait for a member. One more ends the stream. */
const WAITING_MAX = 100_000;

/** Answers the requests of a stream in their order, while the work for them overlaps. */
export class InOrder {
  readonly #end: (status: GrpcStatus) => void;
  #last: Promise<unknown> = Promise.resolve();
  #waiting = 0;

  /** `end` is called to end the stream when work has failed, or when too many requests wait. */
  constructor(end: (status: GrpcStatus) => void) {
    this.#end = end;
  }

  /**
   * Calls `answer` when `work` and all earlier requests are done. If `work` rejects, the stream is
   * ended at that point instead.
   */
  add<T>(work: Promise<T> | T, answer: (result: T) => void): void {
    if (++this.#waiting > WAITING_MAX) this.#end(fail("tooManyRequests"));
    this.#last = Promise.allSettled([work, this.#last]).then(([outcome]) => {
      this.#waiting--;
      if (outcome.status === "fulfilled") answer(outcome.value);
      else this.#end(streamStatusOf(outcome.reason));
    });
  }
}

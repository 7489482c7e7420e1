/** The messages between `runner.ts` and `console-thread.ts`, after the `Job` in `workerData`. */
import type { StatusError, Unary } from "../../../client/core/index.ts";
import type { Problem } from "../../../server/http-api/index.ts";

/** The thread has no connection and no credentials. It asks the runner for one call at a time. */
export interface Call {
  readonly kind: "call";
  readonly method: Pick<Unary<unknown, unknown>, "path" | "retry">;
  readonly request: Uint8Array;
  readonly receiveBytesMax: number | undefined;
}

export type CallResult = Uint8Array | Pick<StatusError, "code" | "message" | "isUnprocessed">;

export type FromThread =
  | Call
  | { readonly kind: "bug"; readonly stack: string }
  | { readonly kind: "answer"; readonly json: Uint8Array }
  | ({ readonly kind: "problem" } & Pick<Problem, "status" | "message" | "fields">);

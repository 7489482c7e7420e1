import { type api, CODE, type Init } from "../../wire/proto/index.ts";
import {
  type CallContext,
  type Client,
  type MessageStream,
  StatusError,
  type Unary,
} from "../core/index.ts";
import { WATCH } from "../recipes/index.ts";
import { withFutureHint } from "./future.ts";

export type WatchStream = Omit<MessageStream<api.WatchRequest, api.WatchResponse>, "report">;

/**
 * The way to call a cluster, with one caller's permissions and time limits. The methods reject with
 * `StatusError`.
 */
export interface Source {
  call<Q, R>(method: Unary<Q, R>, request: Init<Q>): Promise<R>;
  watch(): Promise<WatchStream>;
}

/** `contextOf` is called for each call and each watch, so that each has a deadline of its own. */
export function sourceOf(client: Client, contextOf: () => CallContext): Source {
  return {
    call: (method, request) =>
      client
        .call(method, request, contextOf())
        .catch((error: unknown) => Promise.reject(withFutureHint(error, request))),
    watch: () => client.stream(WATCH, contextOf()),
  };
}

/** Resolves with undefined if the server lacks the method. */
export async function ifImplemented<T>(call: Promise<T>): Promise<T | undefined> {
  try {
    return await call;
  } catch (error) {
    if (error instanceof StatusError && error.code === CODE.unimplemented) return undefined;
    throw error;
  }
}

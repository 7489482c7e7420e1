import { eachInSlices } from "../../common/timers/index.ts";
import type { CallHandler, GrpcStatus, ServerCall } from "../../wire/grpc/index.ts";
import { METHODS } from "../api/index.ts";

const nothing = (): void => {};

/**
 * The open calls of the JSON gateway and of `/v1/`, except streams. A gRPC client turns a closed
 * connection into a status, but an HTTP client has none unless the server sends it. The limits of
 * the connections bound the number of these calls.
 */
export class HttpCalls {
  readonly #open = new Set<ServerCall>();

  around(onCall: CallHandler): CallHandler {
    return (call) => {
      if (METHODS.get(call.path)?.kind !== "stream") {
        this.#open.add(call);
        const ended = (): void => void this.#open.delete(call);
        call.hooks.observe({ serving: nothing, sent: nothing, ended });
      }
      onCall(call);
    };
  }

  async endAll(status: GrpcStatus): Promise<void> {
    await eachInSlices([...this.#open], (call) => call.end(status));
  }
}

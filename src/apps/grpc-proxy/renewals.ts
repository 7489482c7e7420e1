import { OK, type ServerCall } from "../../wire/grpc/index.ts";
import { api, CODE, decodeMessage, encodeMessage } from "../../wire/proto/index.ts";
import { type Client, lease, StatusError } from "../../client/core/index.ts";
import { Batches } from "./batches.ts";
import { metadataOf, tokenOf } from "./calls.ts";
import { InOrder } from "./in-order.ts";

/** On the wire, a stream with one request equals a unary call, so it can be retried like one. */
const RENEW = { ...lease.keepAlive, retry: "repeatable" } as const;
/** After this time another member is tried, so that short leases survive a paused member. */
const ATTEMPT_MS = 1_500;

/**
 * Serves `LeaseKeepAlive`. Callers that renew a lease at the same time share one renewal. The proxy
 * never renews on its own, so a lease ends when its holder falls silent, as without a proxy.
 */
export class Renewals {
  readonly #parent: Client;
  /** Has its own connections, so that renewals do not wait behind another client's burst. */
  readonly #client: Client;
  readonly #batches = new Batches<Uint8Array>();

  constructor(parent: Client) {
    this.#parent = parent;
    this.#client = parent.fork();
  }

  close(): void {
    this.#client.close();
  }

  serve(call: ServerCall): void {
    const requests = new InOrder((status) => call.end(status));
    call.onMessage = (request) =>
      requests.add(this.#renew(tokenOf(call), request), (answer) => call.send(answer));
    call.onHalfClose = () => requests.add(OK, (status) => call.end(status));
  }

  async #renew(token: string, bytes: Uint8Array): Promise<Uint8Array> {
    const request = decodeMessage(api.LeaseKeepAliveRequest, bytes);
    const context = { metadata: metadataOf(token), attemptMs: ATTEMPT_MS };
    const { endpoints } = this.#parent;
    if (endpoints.join() !== this.#client.endpoints.join()) this.#client.reconnect(endpoints);
    try {
      return await this.#batches.ask(`${request.ID} ${token}`, () =>
        this.#client.forward(RENEW, encodeMessage(RENEW.request, request), context),
      );
    } catch (error) {
      // Clients open a new stream after Unavailable, but may give up after other codes.
      if (!(error instanceof StatusError) || !error.isOutage) throw error;
      throw new StatusError(CODE.unavailable, error.message);
    }
  }
}

import { CODE, type Init } from "../../wire/proto/index.ts";
import type { Unary } from "./calls/call.ts";
import { StatusError } from "./calls/connection.ts";
import type { Client, ClientOptions } from "./client.ts";
import { canceled } from "./context.ts";
import { Deadline } from "./deadline.ts";

/** A call is repeated only to renew its token. The caller repeats whole steps. */
const ATTEMPTS_MAX = 2;

/** The connection to one endpoint. `failed` aborts when an attempt to connect fails. */
interface MemberConnection {
  readonly client: Client;
  failed: AbortController;
}

/** Calls to chosen endpoints, without fail-over, each on a connection of its own. */
export class MemberConnections {
  readonly #model: Client;
  readonly #changes: Partial<ClientOptions>;
  readonly #connections = new Map<string, MemberConnection>();

  /** The lines have the credentials and the options of `model`, but for `changes`. */
  constructor(model: Client, changes: Partial<ClientOptions> = {}) {
    this.#model = model;
    this.#changes = changes;
  }

  /** Rejects with `StatusError`; at once if the endpoint refuses connections. */
  async call<Q, R>(
    endpoint: string,
    method: Unary<Q, R>,
    request: Init<Q>,
    timeoutMs: number,
  ): Promise<R> {
    // Nobody would close a line that is opened now.
    if (this.#model.isClosed) throw canceled();
    const { client, failed } = this.#connectionTo(endpoint);
    const context = { deadline: Deadline.in(timeoutMs), signal: failed.signal };
    return client.call(method, request, context).catch((error: unknown) => {
      throw failed.signal.aborted ? failed.signal.reason : error;
    });
  }

  isConnected(endpoint: string): boolean {
    return this.#connections.get(endpoint)?.client.isConnected === true;
  }

  /** Closes the lines to all endpoints but `kept`. A later call opens its line again. */
  close(kept: readonly string[] = []): void {
    for (const [endpoint, { client }] of this.#connections) {
      if (kept.includes(endpoint)) continue;
      client.close();
      this.#connections.delete(endpoint);
    }
  }

  #connectionTo(endpoint: string): MemberConnection {
    const connection: MemberConnection = this.#connections.get(endpoint) ?? {
      failed: new AbortController(),
      client: this.#model.fork({
        ...this.#changes,
        endpoints: [endpoint],
        attemptsMax: ATTEMPTS_MAX,
        onConnection: (event) => {
          if (event.kind !== "failed") return;
          connection.failed.abort(new StatusError(CODE.unavailable, event.reason));
          connection.failed = new AbortController();
        },
      }),
    };
    this.#connections.set(endpoint, connection);
    return connection;
  }
}

/** Rethrows what is not the failure of a call. */
export function asStatusError(error: unknown): StatusError {
  if (error instanceof StatusError) return error;
  throw error;
}

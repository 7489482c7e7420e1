import { CODE, type Init } from "../../wire/proto/index.ts";
import type { Unary } from "./calls/call.ts";
import { StatusError } from "./calls/connection.ts";
import type { Client, ClientOptions } from "./client.ts";
import { canceled } from "./context.ts";
import { Deadline } from "./deadline.ts";

/**
 * The second attempt is there to retry with a renewed token. Other retries are left to the caller.
 */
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

  /** The connections have the credentials and the options of `model`, except for `changes`. */
  constructor(model: Client, changes: Partial<ClientOptions> = {}) {
    this.#model = model;
    this.#changes = changes;
  }

  /**
   * Calls one endpoint. Rejects with `StatusError`, and does so without waiting for the timeout if
   * an attempt to connect fails.
   */
  async call<Q, R>(
    endpoint: string,
    method: Unary<Q, R>,
    request: Init<Q>,
    timeoutMs: number,
  ): Promise<R> {
    // After the client is closed, nothing would close a new connection, so none is opened.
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

  hasToken(endpoint: string): boolean {
    return this.#connections.get(endpoint)?.client.hasToken === true;
  }

  /** Closes the connections to all endpoints except `kept`. A later call connects again. */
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

/** Returns a `StatusError` as it is, and rethrows any other error. */
export function asStatusError(error: unknown): StatusError {
  if (error instanceof StatusError) return error;
  throw error;
}

import { EMPTY_BYTES } from "../../../common/base/index.ts";
import {
  type ClientConnection,
  cluster,
  type DialOptions,
  dial,
  parseEndpoint,
  StatusError,
  tlsFor,
} from "../../../client/core/index.ts";
import type { Obstacle } from "./obstacles.ts";

const PROBE_MS = 2_000;

/** Opens the connections of one client, and finds out why the client gets no answer. */
export class Observer {
  /** The connections with their endpoints. Broken ones are dropped when another one opens. */
  #connections: (readonly [ClientConnection, string])[] = [];
  /** The latest failure since a connection has opened. */
  #failure: Promise<Obstacle> | undefined;
  readonly #dialing: string[] = [];

  async dial(endpoint: string, options: DialOptions): Promise<ClientConnection> {
    // An endpoint may have a user and a password before an @.
    const shown = endpoint.slice(endpoint.lastIndexOf("@") + 1);
    this.#dialing.push(shown);
    try {
      const connection = await dial(endpoint, options);
      this.#connections = [...this.#open, [connection, shown]];
      this.#failure = undefined;
      return connection;
    } catch (error) {
      const reason = (error as Error).message;
      // One address of a name often has no server, which must not hide what another one has said.
      const isMinor = this.#failure !== undefined && reason.endsWith("connection refused");
      if (options.signal?.aborted === true)
        this.#failure ??= Promise.resolve({ kind: "silent", endpoint: shown });
      else if (!isMinor) {
        this.#failure = needsTls(endpoint, options, reason).then((needs) =>
          needs
            ? { kind: "needsTls", endpoint: shown }
            : { kind: "failed", endpoint: shown, reason },
        );
      }
      throw error;
    } finally {
      this.#dialing.splice(this.#dialing.indexOf(shown), 1);
    }
  }

  get #open(): (readonly [ClientConnection, string])[] {
    return this.#connections.filter(([connection]) => connection.usable);
  }

  get hasConnected(): boolean {
    return this.#connections.length > 0;
  }

  /** Whether every attempt to connect has failed. */
  get isRefused(): boolean {
    return this.#failure !== undefined && this.#open.length + this.#dialing.length === 0;
  }

  /** An endpoint that owes the answer to a call, or the client's only connection. */
  get awaited(): string | undefined {
    if (this.#open.length === 0) return this.#dialing[0];
    return this.#open.find(([connection]) => connection.isWaiting)?.[1];
  }

  /** What is in the way, or undefined if the server is only slow. It may ask the server. */
  async obstacle(): Promise<Obstacle | undefined> {
    const [open] = this.#open;
    if (open !== undefined) {
      return (await lacksLeader(open[0])) ? { kind: "noLeader", endpoint: open[1] } : undefined;
    }
    const [endpoint] = this.#dialing;
    return this.#failure ?? (endpoint === undefined ? undefined : { kind: "silent", endpoint });
  }
}

/**
 * A port with TLS and a peer port both hang up on a plain client, so only a handshake tells them
 * apart. The handshake shows no certificate, and no call follows it.
 */
async function needsTls(endpoint: string, options: DialOptions, reason: string): Promise<boolean> {
  const address = parseEndpoint(endpoint);
  if (tlsFor(address, options.tls) !== undefined || !reason.includes("server preface"))
    return false;
  try {
    const probe = { ...options, tls: {}, timeoutMs: PROBE_MS, onLost: undefined };
    (await dial({ ...address, tls: "required" }, probe)).close();
    return true;
  } catch (error) {
    return /x509: |remote error: tls: /.test((error as Error).message);
  }
}

/** A member without a leader keeps a call waiting, unless the call says that it needs one. */
function lacksLeader(connection: ClientConnection): Promise<boolean> {
  const call = { metadata: { hasleader: "true" }, timeoutMs: PROBE_MS };
  return connection.unary(cluster.memberList.path, EMPTY_BYTES, call).then(
    () => false,
    (error: unknown) => error instanceof StatusError && error.is("noLeader"),
  );
}

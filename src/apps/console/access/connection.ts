import type { Reloaded } from "../../../wire/tls/index.ts";
import {
  AUTHENTICATE,
  Client,
  type ClientConnection,
  type ClientOptions,
  type ClientTls,
  type Credentials,
  dial,
  LONG_LIVED_CLIENT,
  StatusError,
} from "../../../client/core/index.ts";
import { CODE } from "../../../wire/proto/index.ts";

/** The page learns soon that no member takes the connection. */
const CONNECT_WAIT_MS = 3000;
/** A paused member is left after this time. */
const SILENCE_MS = 5000;

/** The error of a user's call in a cluster that hands out no tokens. */
export const NO_USERS = new StatusError(CODE.unauthenticated, "the cluster's users are turned off");

/** The way to the cluster. The page has no say in it. */
export interface Connection {
  readonly endpoints: readonly string[];
  /** The operator's own user. A team's console has none. */
  readonly credentials?: Credentials;
  /** Asked for each new connection. */
  readonly tls?: Reloaded<ClientTls> | undefined;
  readonly limits?: Partial<Omit<ClientOptions, "endpoints" | "dial" | "tls">>;
}

/** A client with all rights of the operator: the user, or else the name in the certificate. */
export function operatorClient(connection: Connection): Client {
  return new Client({ ...optionsOf(connection), ...connection.credentials });
}

/** A client that signs in as nobody. It makes the calls of each `PasswordCheck`. */
export function checkingClient(connection: Connection): Client {
  return new Client(optionsOf(connection));
}

/**
 * A client with the rights of one user. It has to show the console's certificate to a cluster with
 * mutual TLS, and members take the name in it as the user of a call without a token. So its
 * connections send no such call.
 */
export function userClient(connection: Connection, name: string, password: string): Client {
  const options = optionsOf(connection);
  return new Client({
    ...options,
    dial: async (endpoint, limits) => demandingToken(await options.dial(endpoint, limits)),
    askCredentials: async () => ({ name, password }),
  });
}

function optionsOf({ endpoints, tls, limits }: Connection): ClientOptions {
  return {
    ...LONG_LIVED_CLIENT,
    connectWaitMs: CONNECT_WAIT_MS,
    silenceMs: SILENCE_MS,
    ...limits,
    endpoints,
    dial: async (endpoint, options) => dial(endpoint, { ...options, tls: await tls?.fresh() }),
  };
}

function demandingToken(connection: ClientConnection): ClientConnection {
  const demand = (path: string, token: string | undefined): void => {
    if (!token && path !== AUTHENTICATE.path) throw NO_USERS;
  };
  const [unary, stream] = [connection.unary.bind(connection), connection.stream.bind(connection)];
  connection.unary = async (path, request, call) => {
    demand(path, call.metadata["token"]);
    return await unary(path, request, call);
  };
  connection.stream = (path, call) => {
    demand(path, call.metadata["token"]);
    return stream(path, call);
  };
  return connection;
}

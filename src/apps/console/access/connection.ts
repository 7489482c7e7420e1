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
import {
  damageFindings,
  fetchDamage,
  fetchSituation,
  type Finding,
  type Situation,
  waitFindings,
} from "../../../client/doctor/index.ts";
import { CODE } from "../../../wire/proto/index.ts";

/** Short, so that the page soon learns when no member accepts the connection. */
const CONNECT_WAIT_MS = 3000;
/**
 * The client disconnects from a member that has been silent for this long, such as a paused one.
 */
const SILENCE_MS = 5000;

/** The error for a user's call when authentication is off, so that the cluster issues no tokens. */
export const NO_USERS = new StatusError(CODE.unauthenticated, "the cluster's users are turned off");

/** How to connect to the cluster. It comes from the operator; the page cannot change it. */
export interface Connection {
  readonly endpoints: readonly string[];
  /** The operator's own user. A team's console has none. */
  readonly credentials?: Credentials;
  /** Read again for each new connection, so that renewed files are used. */
  readonly tls?: Reloaded<ClientTls> | undefined;
  readonly limits?: Partial<Omit<ClientOptions, "endpoints" | "dial" | "tls">>;
}

/**
 * A client with the operator's rights: those of the user in `credentials`, or without one, those of
 * the user that the client certificate names.
 */
export function operatorClient(connection: Connection): Client {
  return new Client({ ...optionsOf(connection), ...connection.credentials });
}

/** A client without a user. It makes the calls of each `PasswordCheck`. */
export function checkingClient(connection: Connection): Client {
  return new Client(optionsOf(connection));
}

/**
 * A client with the rights of one user. With mutual TLS it has to present the console's
 * certificate, and members would run a call without a token as the user named in that certificate.
 * So its connections refuse to send a call without a token.
 */
export function userClient(connection: Connection, name: string, password: string): Client {
  const options = optionsOf(connection);
  return new Client({
    ...options,
    dial: async (endpoint, limits) => demandingToken(await options.dial(endpoint, limits)),
    askCredentials: async () => ({ name, password }),
  });
}

/** What the processes at the endpoints say about their members file. It needs no leader. */
export async function readSituations({ endpoints, tls }: Connection): Promise<Situation[]> {
  const options = { tls: await tls?.fresh(), timeoutMs: SILENCE_MS };
  const situations = await Promise.all(endpoints.map((each) => fetchSituation(each, options)));
  return situations.filter((situation) => situation !== undefined);
}

/** Findings on the processes at the endpoints that are damaged or wait. It needs no leader. */
export async function standbyFindings(connection: Connection): Promise<Finding[]> {
  const options = { tls: await connection.tls?.fresh(), timeoutMs: SILENCE_MS };
  const [reports, situations] = await Promise.all([
    Promise.all(connection.endpoints.map((each) => fetchDamage(each, options))),
    readSituations(connection),
  ]);
  const damages = damageFindings(reports.filter((report) => report !== undefined));
  return [...damages, ...waitFindings(situations)];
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

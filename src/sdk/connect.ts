import { type ClientTls, dial, parseEndpoint, Client as RpcClient } from "../client/index.ts";
import { followTlsFiles, type Reloaded } from "../net/index.ts";
import type { Client } from "./api/client.ts";
import type { ConnectOptions, TlsOptions } from "./api/connection.ts";
import { checkNames, duration } from "./arguments.ts";
import { ClusterClient } from "./cluster-client.ts";
import { Core } from "./core.ts";

const OPTIONS: readonly string[] = ["endpoints", "user", "token", "tls", "timeoutMs", "silenceMs"];
const TLS_OPTIONS: readonly string[] = ["caFile", "certFile", "keyFile", "serverName"];
/** The limits of messages are left to the members. */
const MESSAGE_BYTES_MAX = 2 ** 31 - 1;

/**
 * Makes a client of quord, or of etcd 3.5 to 3.7. It connects with its first call. Throws if an
 * option, or a file of TLS, is wrong.
 */
export function connect(options: ConnectOptions): Client {
  const endpoints = endpointsOf(options);
  checkNames(options, OPTIONS);
  const { user, token, timeoutMs = 10_000, silenceMs = 5_000 } = options;
  if (user !== undefined && !(user.name && user.password))
    throw new TypeError("user needs a name and a password");
  const tls = options.tls && tlsOf(options.tls);
  const rpc = new RpcClient({
    endpoints,
    dial: (endpoint, limits) => dial(endpoint, { ...limits, tls: tls?.current() }),
    tls: undefined,
    username: user?.name,
    password: user?.password,
    token,
    timeoutMs: duration(silenceMs, "silenceMs"),
    silenceMs,
    attemptsMax: Infinity,
    prefersLeader: true,
    keepAliveMs: 0,
    keepAliveTimeoutMs: 0,
    sendBytesMax: MESSAGE_BYTES_MAX,
    receiveBytesMax: MESSAGE_BYTES_MAX,
  });
  const core = Core.of(rpc, duration(timeoutMs, "timeoutMs"));
  return new ClusterClient(core);
}

function endpointsOf(options: ConnectOptions | undefined): string[] {
  const given = options?.endpoints ?? [];
  const endpoints = (typeof given === "string" ? given.split(",") : given)
    .map((each) => each.trim())
    .filter(Boolean);
  if (endpoints.length === 0) throw new TypeError('connect needs { endpoints: ["host:port"] }');
  for (const endpoint of endpoints) {
    const { target, socket, tls } = parseEndpoint(endpoint);
    if (!socket && !/:\d+$/.test(target))
      throw new TypeError(`the endpoint ${endpoint} has no port`);
    if (tls === "never" && options?.tls)
      throw new TypeError(`the endpoint ${endpoint} would not use tls`);
  }
  return endpoints;
}

function tlsOf(options: TlsOptions): Reloaded<ClientTls> {
  checkNames(options, TLS_OPTIONS);
  const { caFile = "", certFile = "", keyFile = "", serverName } = options;
  return followTlsFiles({ caFile, certFile, keyFile }, (texts) => ({ ...texts, serverName }));
}

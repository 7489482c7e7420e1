import { dial, LONG_LIVED_CLIENT, Client as RpcClient } from "../core/index.ts";
import type { Client } from "./api/client.ts";
import type { ClientOptions, ConnectionState } from "./api/connection.ts";
import type { QuordError } from "./api/errors.ts";
import { callback, checkNames, checkNoMore, duration, flag } from "./arguments.ts";
import { watchCache } from "./cache.ts";
import { ClusterClient } from "./cluster-client.ts";
import { watchConfig } from "./config/watch-config.ts";
import { loginOf, tlsOf } from "./connection/credentials.ts";
import { endpointsOf } from "./connection/endpoints.ts";
import { MemberFollower } from "./connection/member-follower.ts";
import { Monitor } from "./connection/monitor.ts";
import { Core } from "./core.ts";
import { type Library, MAJOR } from "./library.ts";
import { op } from "./operations.ts";
import { discover } from "./services/discover.ts";
import { register } from "./services/register.ts";

const THIS_COPY: Library = { major: MAJOR, discover, op, register, watchCache, watchConfig };

const OPTIONS: readonly (keyof ClientOptions)[] = [
  "endpoints",
  "followMembers",
  "user",
  "token",
  "tls",
  "timeoutMs",
  "silenceMs",
  "onStateChange",
  "log",
];

/**
 * Makes a client of quord, or of etcd 3.5 to 3.7. It connects with its first call. Throws if an
 * option, or a TLS file, is wrong.
 */
export function connect(options: ClientOptions): Client {
  const endpoints = endpointsOf(options);
  checkNames(options, OPTIONS);
  checkNoMore(arguments[1], "connect");
  const { timeoutMs = 10_000, silenceMs = 5_000, followMembers = false, log } = options;
  if (log !== undefined) callback(log, "log");
  const monitor = new Monitor(options);
  const limits = { timeoutMs: duration(timeoutMs, "timeoutMs"), signal: () => rpc.closed };
  const tls = tlsOf(options, limits);
  const rpc: RpcClient = new RpcClient({
    ...LONG_LIVED_CLIENT,
    attemptsMax: Infinity,
    ...loginOf(options, limits, (message) => monitor.failed("error", message)),
    endpoints,
    dial: async (endpoint, settings) => dial(endpoint, { ...settings, tls: await tls() }),
    timeoutMs: duration(silenceMs, "silenceMs"),
    silenceMs,
    onFailedAttempt: (attempt) => monitor.attemptFailed(attempt),
    onConnection: (event) => {
      monitor.connectionChanged(event, rpc);
      if (event.kind === "opened" || event.kind === "lost") follower?.listSoon();
    },
  });
  const transport = { hasTls: Boolean(options.tls) };
  const follower = flag(followMembers, "followMembers")
    ? new MemberFollower(rpc, monitor, transport)
    : undefined;
  rpc.closed.addEventListener("abort", () => monitor.close());
  return new MonitoredClient(Core.of(rpc, timeoutMs, THIS_COPY), monitor, transport);
}

class MonitoredClient extends ClusterClient implements Client {
  readonly #rpc: RpcClient;
  readonly #monitor: Monitor;

  constructor(core: Core, monitor: Monitor, transport: { readonly hasTls: boolean }) {
    super(core, transport);
    this.#rpc = core.rpc;
    this.#monitor = monitor;
  }

  get state(): ConnectionState {
    return this.#monitor.state;
  }

  get lastError(): QuordError | undefined {
    return this.#monitor.lastError;
  }

  get endpoints(): readonly string[] {
    return this.#rpc.endpoints;
  }
}

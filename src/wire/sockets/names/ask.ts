/**
 * A DNS client that runs on the event loop, like Go's. Node's `lookup` holds a thread of the pool
 * for each name and cannot be cancelled, not even by `process.exit`. Node's `Resolver` reads files
 * synchronously, and supports no search domains. Nothing here keeps the process alive: callers do,
 * while they wait.
 */
import { connect, isIP } from "node:net";
import { after } from "../../../common/timers/index.ts";
import {
  type Answer,
  decodeReply,
  encodeQuery,
  isName,
  NO_SUCH_NAME,
  type Reply,
  TYPE,
} from "../../dns/index.ts";
import type { HostPort } from "../addresses.ts";
import { fullNames, type ResolvConf } from "./resolv-conf.ts";

/** The limit of a look-up, with all its search domains, servers and attempts. */
export const LOOK_UP_MS_MAX = 15_000;

/**
 * Some servers never answer for IPv6. Once the IPv4 query has found addresses, or that the name
 * does not exist, the IPv6 answer gets only this long.
 */
const IPV6_MS_MAX = 500;

/**
 * The records of a look-up; an empty list if the name has none or does not exist. "failed" means
 * that the servers gave an error, and "silent" that they did not answer in time.
 */
export type Outcome = readonly Answer[] | "failed" | "silent";

/** "host" asks for the addresses of both families. */
type Kind = "host" | "SRV" | "PTR";

/**
 * Tries the full forms of a name, with and without search domains (`fullNames`), and returns the
 * first answers found. Never rejects.
 */
export async function askDns(name: string, kind: Kind, conf: ResolvConf): Promise<Outcome> {
  const until = performance.now() + LOOK_UP_MS_MAX;
  let worst: Outcome = [];
  const silent = new Set<HostPort>();
  const left = fullNames(name, conf).filter(isName);
  while (left.length > 0) {
    // Search domains that time out could use up the whole limit. So after one timeout, the bare
    // name is tried next, as in glibc.
    const at = worst === "silent" ? Math.max(0, left.indexOf(`${name}.`)) : 0;
    const full = left.splice(at, 1)[0]!;
    const ask = (type: number): Promise<Outcome> => askServers(full, type, conf, { until, silent });
    const outcome = await (kind === "host" ? bothFamilies(ask, conf) : ask(TYPE[kind]));
    if (typeof outcome === "string") worst = outcome;
    else if (outcome.length > 0) return outcome;
  }
  return worst;
}

async function bothFamilies(
  ask: (type: number) => Promise<Outcome>,
  { options }: ResolvConf,
): Promise<Outcome> {
  if (options.includes("no-aaaa")) return ask(TYPE.A);
  const [asked4, asked6] = [ask(TYPE.A), ask(TYPE.AAAA)];
  const answersOf = (outcome: Outcome) => (typeof outcome === "string" ? [] : outcome);
  const v4 = await asked4;
  const late = Promise.withResolvers<Outcome>();
  const isEnough = v4 === NO_SUCH_NAME || answersOf(v4).length > 0;
  const timer = after(isEnough ? IPV6_MS_MAX : Infinity, () => late.resolve([]));
  timer.unref();
  const v6 = await Promise.race([asked6, late.promise]);
  timer.stop();
  const found = [...answersOf(v4), ...answersOf(v6)];
  return found.length > 0 ? found : v4;
}

/** What the queries of one look-up share. */
interface Search {
  readonly until: number;
  /** The servers that have not answered a query. Further queries go to them last. */
  readonly silent: Set<HostPort>;
}

async function askServers(
  name: string,
  type: number,
  { servers, attempts, timeoutMs, options }: ResolvConf,
  { until, silent }: Search,
): Promise<Outcome> {
  const ordered = servers.toSorted((a, b) => Number(silent.has(a)) - Number(silent.has(b)));
  const hasEdns = type === TYPE.SRV || options.includes("edns0");
  let outcome: Outcome = "silent";
  for (let i = 0; i < attempts * servers.length && performance.now() < until; i++) {
    const id = process.getBuiltinModule("node:crypto").randomInt(0x10000);
    const query = encodeQuery({ id, name, type, hasEdns });
    const server = ordered[i % servers.length]!;
    const over = (send: Send): Promise<Reply | "silent"> =>
      exchange(send, server, query, {
        timeoutMs: Math.min(timeoutMs, until - performance.now()),
      });
    let reply = options.includes("use-vc") ? "truncated" : await over(udp);
    if (reply === "truncated") reply = await over(tcp);
    if (typeof reply !== "string") return reply;
    if (reply === "silent") silent.add(server);
    outcome = reply === "silent" ? "silent" : "failed";
  }
  return outcome;
}

/** Sends a query from a socket of its own. Returns the function that closes the socket. */
type Send = (
  server: HostPort,
  query: Uint8Array,
  events: { message(bytes: Uint8Array): void; failed(): void },
) => () => void;

async function exchange(
  send: Send,
  server: HostPort,
  query: Uint8Array,
  { timeoutMs }: { readonly timeoutMs: number },
): Promise<Reply | "silent"> {
  const { promise, resolve } = Promise.withResolvers<Reply | "silent">();
  const close = send(server, query, {
    message(bytes) {
      const reply = decodeReply(bytes, query);
      if (reply !== undefined) resolve(reply);
    },
    failed: () => resolve("failed"),
  });
  const timer = after(timeoutMs, () => resolve("silent")).unref();
  const reply = await promise;
  timer.stop();
  close();
  return reply;
}

/** The socket is connected, so that only the server can answer, and a closed port is an error. */
const udp: Send = ({ host, port }, query, { message, failed }) => {
  const { createSocket } = process.getBuiltinModule("node:dgram");
  const socket = createSocket(isIP(host) === 6 ? "udp6" : "udp4").unref();
  socket.on("message", message).on("error", failed);
  socket.once("connect", () => socket.send(query, (error) => error && failed()));
  socket.connect(port, host);
  return () => socket.close();
};

/** Over TCP, each message is preceded by its length in two bytes. */
const tcp: Send = (server, query, { message, failed }) => {
  const socket = connect(server).unref().on("error", failed).on("close", failed);
  socket.write(Uint8Array.of(query.length >> 8, query.length & 0xff, ...query));
  let got = Buffer.alloc(0);
  socket.on("data", (bytes: Buffer) => {
    got = Buffer.concat([got, bytes]);
    if (got.length < 2 || got.length < 2 + got.readUInt16BE()) return;
    message(got.subarray(2, 2 + got.readUInt16BE()));
    socket.destroy();
  });
  return () => socket.destroy();
};

import { isIP } from "node:net";
import { hostname } from "node:os";
import { type CatalogView, isHostName } from "../../client/directory/index.ts";
import type { Logger } from "../../common/observe/index.ts";
import {
  type HostPort,
  ipv4First,
  joinHostPort,
  type LookUp,
  lookUpOutside,
  plainAddress,
  shortAddress,
  systemLookUp,
} from "../../wire/sockets/index.ts";
import { openPort } from "../shared/index.ts";
import { LookUps } from "./look-ups.ts";
import { type DnsCounts, Responder } from "./responder.ts";
import { TcpConnections } from "./tcp.ts";
import { serveUdp } from "./udp.ts";
import { Zone, type ZoneOptions } from "./zone.ts";

export interface DnsOptions extends ZoneOptions {
  /**
   * At least one address, each served with UDP and TCP. A host name means its first address,
   * preferring IPv4.
   */
  readonly listen: readonly HostPort[];
}

export const DNS_DEFAULTS: DnsOptions = {
  listen: [{ host: "127.0.0.1", port: 8600 }],
  domain: "service.internal",
  ttlSeconds: 1,
  addressesMax: Infinity,
};

export interface DnsServer {
  readonly counts: Readonly<DnsCounts>;
  /** Closes all ports and connections. The ports are free when it resolves. */
  close(): Promise<void>;
}

const WILDCARDS = new Set(["0.0.0.0", "::"]);

/** Resolves when all ports are open. If one is not available, it closes the others and rejects. */
export async function startDns(
  options: DnsOptions,
  catalog: CatalogView,
  logger: Logger,
  lookUp: LookUp = lookUpOutside(options.domain),
): Promise<DnsServer> {
  const places = await Promise.all(options.listen.map(resolve));
  const lookUps = new LookUps(lookUp, logger);
  const zone = new Zone(options, ownHost(places[0]!), catalog, (name) => lookUps.find(name));
  const responder = new Responder(zone);
  const connections = new TcpConnections(responder);
  const closers: (() => unknown)[] = [
    await zone.keepPrepared(),
    () => connections.close(),
    () => lookUps.close(),
  ];
  const close = async (): Promise<void> => {
    await Promise.all(closers.splice(0).map((closer) => closer()));
  };
  try {
    for (const place of places) {
      const port = await openPort(place, logger);
      closers.push(() => port.close());
      port.serve((socket) => connections.serve(socket));
      const socket = await serveUdp({ host: place.host, port: port.number }, responder, logger);
      closers.push(() => socket[Symbol.asyncDispose]());
      const address = joinHostPort(place.host, port.number);
      logger.info("serving DNS", { address, domain: options.domain });
    }
  } catch (error) {
    await close();
    throw error;
  }
  return { counts: responder.counts, close };
}

/**
 * The host in the zone's NS record: the address that the server listens on, or for a wildcard
 * address, the machine's name.
 */
function ownHost({ host }: HostPort): string {
  if (!WILDCARDS.has(host)) return host;
  return isHostName(hostname()) ? hostname() : "localhost";
}

/** UDP and TCP must get the same address, so a name is looked up once for both. */
async function resolve({ host, port }: HostPort): Promise<HostPort> {
  if (host === "") return { host: "0.0.0.0", port };
  if (isIP(host) !== 0) return { host: shortAddress(plainAddress(host)), port };
  const [found] = ipv4First(await systemLookUp(host).catch(() => []));
  if (found === undefined) throw new Error(`listen udp: lookup ${host}: no such host`);
  return { host: found.address, port };
}

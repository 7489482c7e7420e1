import type { Socket } from "node:net";
import type { Logger } from "../../common/observe/index.ts";
import type { PlainCall } from "../../wire/grpc/index.ts";
import {
  type Acceptor,
  endText,
  Listener,
  type ListenerOptions,
  parseAddress,
  placeOf,
  Port,
  type ConnectionKind,
  type Secure,
  type Takeover,
} from "../../wire/sockets/index.ts";
import { tlsClientOf } from "../../wire/tls/index.ts";
import type { Connections } from "../api/index.ts";
import { type Config, startError } from "../config/index.ts";
import {
  DRAIN_MS,
  type GrpcServer,
  Http1Server,
  Http2Exchange,
  type OnOverdue,
  Web,
  type WebOptions,
} from "../grpc-and-json/index.ts";
import { isSecure, type PortsTls } from "./client-tls.ts";

export interface PortsOptions {
  /** The ports that `openClientPorts` opened. */
  readonly openPorts: PortsByAddress;
  readonly grpc: GrpcServer;
  readonly connections: Connections;
  readonly tls: PortsTls;
  /** Pages for clients; `metricsWeb` has the pages for ports that serve only metrics. */
  readonly web: WebOptions;
  readonly metricsWeb: WebOptions;
  readonly logger: Logger;
  readonly onError: (error: unknown) => void;
}

/** Pages, and the HTTP/1 server that all ports with these pages share. */
interface Site {
  readonly web: Web;
  readonly onHttp1: Takeover;
}

/** What a port serves. */
interface Offer {
  readonly traffic: "grpc" | "http" | "grpc+http";
  readonly site: Site;
  /** Used if a URL of the port asks for TLS. */
  readonly secure: Secure;
}

/** Open ports by address, such as `127.0.0.1:2379`. */
export type PortsByAddress = ReadonlyMap<string, Acceptor>;

/**
 * Opens the ports for clients before the member starts. The start fails early if a port is in use,
 * and clients that connect early wait instead of being refused. `lent` are ports that are open
 * already. Throws FlagError.
 */
export async function openClientPorts(
  config: Config,
  logger: Logger,
  lent?: PortsByAddress,
): Promise<PortsByAddress> {
  const { listenClientUrls, listenClientHttpUrls } = config;
  logger.info("configuring client listeners", { "listen-client-urls": listenClientUrls });
  const both = listenClientHttpUrls.find((url) => listenClientUrls.some(isAt(url)));
  if (both !== undefined) {
    throw startError(
      "cannot bind both --listen-client-urls and --listen-client-http-urls on the same url " + both,
    );
  }
  if (lent !== undefined) return lent;
  const openPorts = new Map<string, Port>();
  for (const url of distinct([...listenClientUrls, ...listenClientHttpUrls])) {
    openPorts.set(addressIn(url), await openPort(url, "clients", config, logger));
  }
  return openPorts;
}

/** Throws FlagError. */
export async function openPort(
  url: string,
  kind: ConnectionKind,
  { sockets }: Config,
  logger: Logger,
): Promise<Port> {
  const onError = (error: Error): void => logger.warn("accepting a connection failed", { error });
  try {
    return await Port.open(parseAddress(url), { kind, onError, reusePort: sockets.reusePort });
  } catch (error) {
    throw startError((error as Error).message);
  }
}

/** Serves gRPC, JSON and pages on the ports for clients and for metrics. */
export class ClientPorts {
  readonly #options: PortsOptions;
  readonly #listeners: Listener[] = [];
  readonly #servers: Http1Server[] = [];

  constructor(options: PortsOptions) {
    this.#options = options;
  }

  /** Serves gRPC and HTTP on the same ports, or on separate ones if HTTP has ports of its own. */
  serveClients({ listenClientUrls, listenClientHttpUrls }: Config): void {
    const site = this.#newSite(this.#options.web);
    const secure = this.#options.tls.clients;
    const traffic = listenClientHttpUrls.length > 0 ? "grpc" : "grpc+http";
    this.#serveAll(listenClientUrls, { traffic, site, secure });
    this.#serveAll(listenClientHttpUrls, { traffic: "http", site, secure });
  }

  /** Opens the ports for metrics, except those among `lent`, and serves them. */
  async listenForMetrics(config: Config, lent?: PortsByAddress): Promise<void> {
    const urls = config.listenMetricsUrls;
    if (urls.length === 0) return;
    const { metricsWeb, tls, logger } = this.#options;
    const offer: Offer = { traffic: "http", site: this.#newSite(metricsWeb), secure: tls.metrics };
    for (const url of distinct(urls)) {
      const port = lent?.get(addressIn(url)) ?? (await openPort(url, "pages", config, logger));
      this.#serve(port, urls.filter(isAt(url)), offer);
      logger.info("serving metrics", { address: url });
    }
  }

  /** Accepts no new connections. */
  stop(): void {
    for (const port of this.#options.openPorts.values()) port.close();
    for (const listener of this.#listeners) listener.stop();
  }

  /** Lets the requests of all protocols finish for a moment, and then ends every connection. */
  async drain(onOverdue: OnOverdue): Promise<void> {
    const servers = [this.#options.grpc, ...this.#servers];
    await Promise.all(servers.map((server) => server.drain(DRAIN_MS, onOverdue)));
    this.close();
  }

  /** Ends every connection. */
  close(): void {
    for (const listener of this.#listeners) listener.close();
    for (const server of this.#servers) server.close();
  }

  #newSite(pages: WebOptions): Site {
    const { grpc, onError } = this.#options;
    const web = new Web(pages);
    const server = new Http1Server({ web, intake: grpc.intake, onError });
    this.#servers.push(server);
    return { web, onHttp1: (socket, head, ready) => server.accept(socket, head, ready) };
  }

  #serveAll(urls: readonly string[], offer: Offer): void {
    const { traffic } = offer;
    const { openPorts, logger } = this.#options;
    for (const url of distinct(urls)) {
      const address = addressIn(url);
      const urlsOfPort = urls.filter(isAt(url));
      this.#serve(openPorts.get(address)!, urlsOfPort, offer);
      if (!urlsOfPort.every(isSecure)) logger.info(INSECURELY, { traffic, address });
      if (urlsOfPort.some(isSecure)) logger.info(SECURELY, { traffic, address });
    }
  }

  #serve(port: Acceptor, urls: readonly string[], offer: Offer): void {
    const listener = new Listener({
      onAccept: (socket) => this.#count(socket),
      onHttp2: this.#http2(offer),
      onHttp1: offer.traffic === "grpc" ? undefined : offer.site.onHttp1,
      ...securityOf(urls, offer.secure),
    });
    listener.serve(port);
    this.#listeners.push(listener);
  }

  #count(socket: Socket): void {
    const address = endText(socket.remoteAddress, socket.remotePort);
    const onClose = this.#options.connections.accept(address, () => socket.destroy());
    socket.on("close", onClose);
  }

  #http2({ traffic, site }: Offer): Takeover {
    const { grpc } = this.#options;
    return (socket, head, ready) => {
      const tls = tlsClientOf(socket);
      const onPlain = (call: PlainCall): void => site.web.serve(new Http2Exchange(call, tls));
      if (tls !== undefined) {
        const pages = { onPlain, isPlainOnly: traffic === "http", pingPolicy: ANY_PINGS };
        grpc.accept(socket, head, ready, { ...tls, ...(traffic !== "grpc" && pages) });
      } else if (traffic === "http") socket.destroy();
      else grpc.accept(socket, head, ready, { onPlain });
    };
  }
}

/** A port that `urls` name with both `http` and `https` serves both. */
export function securityOf(
  urls: readonly string[],
  secure: Secure,
): Pick<ListenerOptions, "secure" | "allowsPlain"> {
  return { secure: urls.some(isSecure) ? secure : undefined, allowsPlain: !urls.every(isSecure) };
}

/** On a TLS port that serves HTTP, etcd does not enforce `--grpc-keepalive-min-time`. */
const ANY_PINGS = { intervalMsMin: 0, withoutStreams: true } as const;

const SECURELY = "serving client traffic securely";
const INSECURELY = "serving client traffic insecurely; this is strongly discouraged!";

/** `host:port`, or the path of a socket. */
export const addressIn = (url: string): string => placeOf(parseAddress(url));

function isAt(url: string): (other: string) => boolean {
  const address = addressIn(url);
  return (other) => addressIn(other) === address;
}

/** Drops repeated addresses, as etcd does. */
function distinct(urls: readonly string[]): string[] {
  return urls.filter((url, i) => urls.findIndex(isAt(url)) === i);
}

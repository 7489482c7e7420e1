import type { Server as HttpServer, IncomingMessage } from "node:http";
import type { Logger } from "../../common/observe/index.ts";
import {
  Listener,
  parseAddress,
  placeOf,
  type Secure,
  toNodeServer,
} from "../../wire/sockets/index.ts";
import { type TlsIdentity, tlsClientOf, tlsServer } from "../../wire/tls/index.ts";
import { createPeerServer, type Transport } from "../../consensus/peer/index.ts";
import { Access } from "../grpc-and-json/index.ts";

/** The fields by which a request says that it comes from a member. */
const PEER_FIELDS: readonly string[] = ["x-raft-to", "x-server-from", "x-peerurls"];

export interface PeerPortOptions {
  /** Certificates for `https` URLs. */
  readonly identity?: TlsIdentity;
  /** Time to wait for the head of a request on a connection (etcd: `ConnReadTimeout`). */
  readonly readTimeoutMs?: number;
  /** Sets SO_REUSEPORT, so that other processes may listen on the same ports. */
  readonly reusePort?: boolean;
  /** Which web pages may call; by default none. */
  readonly access?: Access;
  /** Gives the answer to peers that follow a members file. */
  readonly report?: (() => string | undefined) | undefined;
}

const READ_TIMEOUT_MS = 5000;

const PLAIN = "scheme is HTTP while key and cert files are present; ignoring key and cert files";

/** The answer of Go's server to HTTP/2, which peers do not use. */
const NO_HTTP2 = "HTTP/1.1 400 Bad Request\r\nConnection: close\r\nContent-Length: 0\r\n\r\n";

/**
 * The ports for other members. They open before the member starts: an address in use is an early
 * error, and peers that connect meanwhile wait instead of being refused.
 */
export class PeerPort {
  readonly #logger: Logger;
  readonly #identity: TlsIdentity | undefined;
  readonly #readTimeoutMs: number;
  readonly #reusePort: boolean | undefined;
  readonly #access: Access;
  readonly #report: PeerPortOptions["report"];
  readonly #urls: readonly string[];
  readonly #listeners: Listener[] = [];
  readonly #transport = Promise.withResolvers<Transport | undefined>();
  readonly #bootstrapping = Promise.withResolvers<void>();
  #server: HttpServer | undefined;
  /** The body of `GET /members`. It is an empty list until `serve`. */
  #membersJson = (): string => "[]";
  readonly #serveHttp1 = toNodeServer(() => (this.#server = this.#newServer()));

  constructor(urls: readonly string[], logger: Logger, options: PeerPortOptions = {}) {
    this.#urls = urls;
    this.#logger = logger;
    this.#identity = options.identity;
    this.#reusePort = options.reusePort;
    this.#access = options.access ?? new Access();
    this.#report = options.report;
    this.#readTimeoutMs = options.readTimeoutMs ?? READ_TIMEOUT_MS;
  }

  /** Warns of `http` URLs for which the given certificate has no use. */
  warnOfPlainUrls(): void {
    if (this.#identity?.hasCertificate !== true) return;
    for (const url of this.#urls) {
      if (!parseAddress(url).secure) this.#logger.warn(PLAIN, { "peer-url": url });
    }
  }

  /** Rejects when an address cannot be opened. */
  async listen(): Promise<void> {
    for (const url of this.#urls) {
      const address = parseAddress(url);
      const secure = address.secure ? this.#secure(url) : undefined;
      const listener = new Listener({
        kind: "peers",
        onHttp2: (socket) => socket.end(NO_HTTP2),
        onHttp1: this.#serveHttp1,
        headTimeoutMs: this.#readTimeoutMs,
        secure,
        reusePort: this.#reusePort,
        onError: (error) => this.#logger.warn("accepting a connection of a peer failed", { error }),
      });
      await listener.listen(address);
      this.#listeners.push(listener);
    }
  }

  #newServer(): HttpServer {
    const { promise: bootstrapping } = this.#bootstrapping;
    return createPeerServer(this.#transport.promise, {
      bootstrapping,
      readTimeoutMs: this.#readTimeoutMs,
      admits: (request) => this.#admits(request),
      report: this.#report,
    });
  }

  /**
   * A rebound page sends no origin with a GET or a HEAD. Such a request can read keys, or change
   * what this member knows of its peers, only with one of `PEER_FIELDS`. Peers call the URLs of the
   * member list, which may differ from this member's flags.
   */
  #admits({ method = "", headers, socket }: IncomingMessage): boolean {
    const field = (name: string): string | undefined => headers[name]?.toString();
    const head = { method, field, tls: tlsClientOf(socket) };
    if (!this.#access.admitsOrigin(head)) return false;
    const isRead = method === "GET" || method === "HEAD";
    const speaksAsPeer = PEER_FIELDS.some((name) => name in headers);
    if (!isRead || !speaksAsPeer || this.#access.admitsHost(head)) return true;
    const members: { peerURLs: string[] | null }[] = JSON.parse(this.#membersJson());
    const urls = members.flatMap(({ peerURLs }) => peerURLs ?? []);
    const ownHosts = urls.flatMap((url) => URL.parse(url)?.hostname ?? []);
    return new Access({ ownHosts }).admitsHost(head);
  }

  /**
   * From now until `serve`, a peer that asks for the member list is told that this member knows of
   * no cluster.
   */
  beginBootstrap(): void {
    this.#bootstrapping.resolve();
  }

  /** Refuses all requests but those for the report, because no member will be served. */
  standBy(): void {
    this.#transport.resolve(undefined);
  }

  #secure(url: string): Secure {
    if (this.#identity === undefined) throw new Error(`no certificate for ${url}`);
    return tlsServer({
      identity: this.#identity,
      endpoint: "peer",
      checksAddresses: !this.#identity.settings.skipsClientHosts,
      logger: this.#logger,
      timeoutMs: this.#readTimeoutMs,
    });
  }

  /** Answers the waiting requests, and all that follow. */
  serve(transport: Transport): void {
    this.#transport.resolve(transport);
    this.#membersJson = () => transport.local.inbox.membersJson();
    for (const url of this.#urls) {
      this.#logger.info("serving peer traffic", { address: placeOf(parseAddress(url)) });
    }
  }

  /** Stops accepting connections; open ones go on. */
  stop(): void {
    for (const listener of this.#listeners) listener.stop();
  }

  /** Ends every connection. */
  close(): void {
    for (const listener of this.#listeners) listener.close();
    this.#server?.closeAllConnections();
  }
}

import { type Address, Listener, placeOf, type Secure } from "../../../wire/sockets/index.ts";
import { TlsIdentity, tlsServer, type TlsSettings } from "../../../wire/tls/index.ts";
import { Http1Server, Intake, type Pages, Web } from "../../../server/grpc-and-json/index.ts";
import { clientTurns } from "../../../server/serve/index.ts";
import type { Running, Surroundings } from "../part.ts";
import { agentPages } from "./pages.ts";

/** Each takes a file descriptor, of which checks and templates need some, too. */
const CONNECTIONS_MAX = 4096;

export interface HttpOptions {
  readonly listen: readonly Address[];
  /** For the TCP ports. The file system guards a Unix socket. */
  readonly tls: TlsSettings | undefined;
}

/** Serves HTTP/1.1 on the addresses of the section `http`. */
export class HttpServer implements Running {
  readonly #agent: Surroundings;
  readonly #pages: Pages;
  readonly #secure: Secure | undefined;
  readonly #intake = new Intake(clientTurns({ pendingProposals: 0 }));
  readonly #open: { close(): void }[] = [];

  private constructor({ tls }: HttpOptions, agent: Surroundings) {
    const { logger: lines } = agent;
    const identity = tls && new TlsIdentity(tls, lines);
    this.#agent = agent;
    this.#pages = agentPages(agent);
    this.#secure =
      identity &&
      tlsServer({ identity, endpoint: "client", checksAddresses: false, isHttp1Only: true, lines });
  }

  /** If an address is not available, it closes the others and rejects. */
  static async open(options: HttpOptions, agent: Surroundings): Promise<HttpServer> {
    const server = new HttpServer(options, agent);
    try {
      for (const address of options.listen) await server.#listen(address);
    } catch (error) {
      await server.close();
      throw error;
    }
    return server;
  }

  async close(): Promise<void> {
    for (const each of this.#open.splice(0)) each.close();
  }

  async #listen(address: Address): Promise<void> {
    const { logger } = this.#agent;
    const onError = (error: unknown): void => logger.error("serving HTTP failed", { error });
    const web = new Web({ pages: this.#pages, onError });
    const http1 = new Http1Server({ web, intake: this.#intake, onError });
    const listener = new Listener({
      secure: address.kind === "tcp" ? this.#secure : undefined,
      connectionsMax: CONNECTIONS_MAX,
      onHttp1: (socket, head, ready) => http1.accept(socket, head, ready),
      onHttp2: (socket) => socket.destroy(),
      onError,
    });
    this.#open.push(listener, http1);
    await listener.listen(address);
    const bound = address.kind === "tcp" ? { ...address, port: listener.port } : address;
    logger.info("serving HTTP", { address: placeOf(bound) });
  }
}

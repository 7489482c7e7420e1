import { type Address, placeOf, type Secure } from "../../../wire/sockets/index.ts";
import { TlsIdentity, tlsServer, type TlsSettings } from "../../../wire/tls/index.ts";
import { Access, Intake, Web } from "../../../server/grpc-and-json/index.ts";
import { httpApiOfClient } from "../../../server/http-api/index.ts";
import { clientTurnBudget, listenHttp1 } from "../../../server/serve/index.ts";
import type { Running, AgentContext } from "../part.ts";
import { agentPages } from "./pages.ts";

/** The limit leaves file descriptors for the checks and the templates. */
const CONNECTIONS_MAX = 4096;

export interface HttpOptions {
  readonly listen: readonly Address[];
  /** Applies to the TCP ports only. A Unix socket is protected by its file permissions. */
  readonly tls: TlsSettings | undefined;
  /** Names by which callers of `/v1/` may reach a TCP port, beside `localhost` and addresses. */
  readonly hosts: readonly string[];
  /** Origins of the web pages that may call `/v1/`. */
  readonly cors: readonly string[];
}

/** Serves HTTP/1.1 on the addresses of the section `http`. */
export class HttpServer implements Running {
  readonly #agent: AgentContext;
  readonly #options: HttpOptions;
  readonly #secure: Secure | undefined;
  readonly #intake = new Intake(clientTurnBudget({ pendingProposals: 0 }));
  readonly #listeners: { drain(): Promise<void> }[] = [];
  readonly #apis: { close(): void }[] = [];

  private constructor(options: HttpOptions, agent: AgentContext) {
    const { logger } = agent;
    const identity = options.tls && new TlsIdentity(options.tls, logger);
    this.#agent = agent;
    this.#options = options;
    this.#secure =
      identity &&
      tlsServer({
        identity,
        endpoint: "client",
        checksAddresses: false,
        isHttp1Only: true,
        logger,
      });
  }

  /** Listens on all addresses. If one is not available, closes those already open, and rejects. */
  static async open(options: HttpOptions, agent: AgentContext): Promise<HttpServer> {
    await agent.cluster.loadedCatalog();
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
    await Promise.all(this.#listeners.splice(0).map((listener) => listener.drain()));
    for (const api of this.#apis.splice(0)) api.close();
  }

  async #listen(address: Address): Promise<void> {
    const { cluster, logger } = this.#agent;
    const { hosts, cors } = this.#options;
    const onError = (error: unknown): void => logger.error("serving HTTP failed", { error });
    // No browser reaches a Unix socket, and its clients send any host.
    const hostWhitelist = address.kind === "unix" ? ["*"] : [];
    const access = new Access({ cors, ownHosts: hosts, hostWhitelist });
    const mount = { listener: address.kind, access, onBug: onError, catalog: cluster.catalog() };
    const httpApi = httpApiOfClient(cluster.client, mount);
    const web = new Web({ pages: agentPages(this.#agent), httpApi, access, onError });
    const secure = address.kind === "tcp" ? this.#secure : undefined;
    const options = { web, secure, connectionsMax: CONNECTIONS_MAX, onError };
    this.#apis.push(httpApi);
    const listener = await listenHttp1(address, options, this.#intake);
    this.#listeners.push(listener);
    const bound = address.kind === "tcp" ? { ...address, port: listener.port } : address;
    logger.info("serving HTTP", { address: placeOf(bound) });
  }
}

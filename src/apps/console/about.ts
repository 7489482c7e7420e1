import {
  type Client,
  Deadline,
  insight,
  maintenance,
  StatusError,
} from "../../client/core/index.ts";
import { CODE } from "../../wire/proto/index.ts";
import type { SessionInfo } from "./api/session-types.ts";

const ASK_MS = 5000;

type Server = Pick<SessionInfo, "server" | "version">;

/**
 * Finds out whether the cluster runs quord or etcd, and in which version. The last answer is kept
 * for times when the cluster is unreachable.
 */
export class About {
  #server: Server = { server: "quord", version: "" };

  /**
   * Returns the kind and version of the server. A call waits for the cluster only while no version
   * is known. Later calls return the last answer and refresh it in the background, so that slow
   * members do not delay the page.
   */
  async server(client: Client): Promise<Server> {
    const asked = this.#ask(client);
    if (this.#server.version === "") await asked;
    return this.#server;
  }

  async #ask(client: Client): Promise<void> {
    const context = { deadline: Deadline.in(ASK_MS) };
    const [version, server] = await Promise.all([
      client.call(maintenance.status, {}, context).then(
        (status) => status.version,
        () => this.#server.version,
      ),
      client.call(insight.revisionAges, {}, context).then(
        () => "quord" as const,
        // Any other failure may be a refused login, which says nothing about the kind of server.
        (error: unknown) => (isUnimplemented(error) ? "etcd" : this.#server.server),
      ),
    ]);
    this.#server = { server, version };
  }
}

const isUnimplemented = (error: unknown): boolean =>
  error instanceof StatusError && error.code === CODE.unimplemented;

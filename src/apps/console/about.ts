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

/** Finds out what the cluster runs, and remembers that for the times when it is away. */
export class About {
  #server: Server = { server: "quord", version: "" };

  /** Only the first answer is waited for: a page must not load slowly because members are slow. */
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
        // Any other failure may be that of the sign-in, which tells nothing of the server.
        (error: unknown) => (isUnimplemented(error) ? "etcd" : this.#server.server),
      ),
    ]);
    this.#server = { server, version };
  }
}

const isUnimplemented = (error: unknown): boolean =>
  error instanceof StatusError && error.code === CODE.unimplemented;

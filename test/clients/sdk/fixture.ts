/** Real members for the tests of the client. `npm run suite -- client` sets the program. */
import { connect as dial, createServer, type Socket } from "node:net";
import { after, type TestContext } from "node:test";
import { type Client, type ClientOptions, connect } from "../../../src/client/sdk/index.ts";
import { Cluster } from "../../lib/cluster/cluster.ts";
import type { Program, ClusterNode } from "../../lib/cluster/node.ts";
import { freePort } from "../../lib/processes.ts";

export const PROGRAM = (process.env["QUORD_CLIENT_PROGRAM"] ?? "quord") as Program;

/** A member for the tests of one file. */
export async function oneMember(flags: readonly string[] = []): Promise<ClusterNode> {
  const cluster = await Cluster.start({ programs: [PROGRAM], flags });
  after(() => cluster.stop());
  return cluster.nodes[0]!;
}

/** A client that is closed after the test. */
export function clientOf(
  t: TestContext,
  to: { readonly endpoint: string } | Cluster,
  options: Partial<ClientOptions> = {},
): Client {
  const endpoints = (to instanceof Cluster ? to.nodes : [to]).map(({ endpoint }) => endpoint);
  const client = connect({ endpoints, ...options });
  t.after(() => client.close());
  return client;
}

/** A TCP proxy between a client and a member. While it is cut, bytes are dropped silently. */
export class Link {
  endpoint = "";
  /** New connections go to this member. */
  member: ClusterNode;
  /** Chunks of bytes that have come from the member. */
  answers = 0;
  /** New connections are closed at once. */
  isRefusing = false;
  #isCut = false;
  readonly #sockets = new Set<Socket>();

  private constructor(member: ClusterNode) {
    this.member = member;
  }

  static async to(
    t: TestContext,
    member: ClusterNode,
    at?: { host: string; port: number },
  ): Promise<Link> {
    const link = new Link(member);
    const server = createServer((socket) => {
      if (link.isRefusing) return void socket.destroy();
      const onward = dial(link.member.clientPort, link.member.address);
      onward.on("data", () => link.answers++);
      link.#pass(socket, onward);
      link.#pass(onward, socket);
    });
    const { host, port } = at ?? { host: "127.0.0.1", port: await freePort() };
    await new Promise<void>((resolve) => server.listen(port, host, resolve).unref());
    t.after(() => server.close());
    link.endpoint = `${host}:${port}`;
    return link;
  }

  get connections(): number {
    return this.#sockets.size / 2;
  }

  cut(): void {
    this.#isCut = true;
  }

  /** Ends the cut, and closes all connections, since they have lost bytes. */
  heal(): void {
    this.#isCut = false;
    for (const socket of this.#sockets) socket.destroy();
  }

  #pass(from: Socket, to: Socket): void {
    this.#sockets.add(from.setNoDelay());
    from.on("data", (bytes) => this.#isCut || to.write(bytes));
    from.on("error", () => {}).on("close", () => to.destroy());
  }
}

/** Takes the next `count` items, and then ends the iteration. */
export async function take<T>(items: AsyncIterable<T>, count: number): Promise<T[]> {
  const taken: T[] = [];
  for await (const item of items) if (taken.push(item) === count) break;
  return taken;
}

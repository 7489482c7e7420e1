import { connect as dial, createServer, type Socket } from "node:net";
import type { TestContext } from "node:test";
import { freePort } from "../processes.ts";

type Target = { readonly address: string; readonly clientPort: number };

/** A TCP proxy between a client and a member. While it is cut, bytes are dropped silently. */
export class Link {
  endpoint = "";
  /** New connections go to this member. */
  member: Target;
  /** Chunks of bytes that have come from the member. */
  answers = 0;
  /** New connections are closed at once. */
  isRefusing = false;
  #isCut = false;
  readonly #sockets = new Set<Socket>();

  private constructor(member: Target) {
    this.member = member;
  }

  static async to(
    t: TestContext,
    member: Target,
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

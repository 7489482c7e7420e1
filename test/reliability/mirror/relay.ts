import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";

/** One connection: `near` is the client's end, and `far` the member's. */
interface Pair {
  readonly near: Socket;
  readonly far: Socket;
}

/** A TCP proxy before a member. It can hold bytes back, and deliver them after the client has gone. */
export class Relay {
  endpoint = "";
  /** The bytes that the member has sent, on all connections. */
  answerBytes = 0;
  readonly #server = createServer();
  readonly #pairs = new Set<Pair>();
  #state: "open" | "silent" | "cut" = "open";
  #trigger: { readonly text: string; readonly resolve: () => void } | undefined;

  static async to(port: number): Promise<Relay> {
    const relay = new Relay();
    const server = relay.#server.on("connection", (near) => relay.#join(near, port));
    await once(server.listen(0, "127.0.0.1"), "listening");
    relay.endpoint = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    return relay;
  }

  /** Breaks all connections, and closes new ones. */
  cut(): void {
    this.#state = "cut";
    for (const { near } of this.#pairs) near.destroy();
  }

  /** Holds back all bytes. The connections stay open. */
  hold(): void {
    this.#state = "silent";
    for (const pair of this.#pairs) cork(pair);
  }

  /** Holds back all bytes from the client's chunk with this text on. Resolves when that has come. */
  holdAt(text: string): Promise<void> {
    return new Promise((resolve) => (this.#trigger = { text, resolve }));
  }

  /** Delivers what was held back, and ends a cut. */
  heal(): void {
    this.#state = "open";
    for (const { near, far } of this.#pairs) for (const socket of [near, far]) socket.uncork();
  }

  /**
   * Breaks the connections for the clients only, and lets new ones pass. Returns a function that
   * delivers the held bytes to the member.
   */
  abandon(): () => void {
    const pairs = [...this.#pairs];
    this.#pairs.clear();
    this.#state = "open";
    for (const { near } of pairs) near.destroy();
    return () => pairs.forEach(({ far }) => far.unref().uncork());
  }

  close(): void {
    this.cut();
    this.#server.close();
  }

  #join(near: Socket, port: number): void {
    if (this.#state === "cut") return void near.destroy();
    const far = connect(port, "127.0.0.1");
    const pair = { near, far };
    this.#pairs.add(pair);
    if (this.#state === "silent") cork(pair);
    for (const socket of [near, far]) socket.setNoDelay().on("error", () => {});
    far.on("data", (bytes) => near.write(bytes)).on("close", () => near.destroy());
    far.on("data", (bytes) => (this.answerBytes += bytes.length));
    near.on("close", () => this.#pairs.delete(pair) && far.destroy());
    near.on("data", (bytes) => {
      if (this.#trigger !== undefined && bytes.includes(this.#trigger.text)) {
        this.hold();
        this.#trigger.resolve();
        this.#trigger = undefined;
      }
      far.write(bytes);
    });
  }
}

function cork({ near, far }: Pair): void {
  near.cork();
  far.cork();
}

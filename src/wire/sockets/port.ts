import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import type { Address } from "./addresses.ts";
import { listenOn } from "./bind.ts";
import { descriptors, fileLimit, type ConnectionKind } from "./descriptors.ts";

const CONNECTIONS_MAX = 65_536;
const WAITING_MAX = 1024;
/** Time between two reports of connections for which no descriptor was left. */
const REPORT_MS = 10_000;

export interface PortOptions {
  /** Says which part of the reserve of descriptors the port may use. Default: "clients". */
  readonly kind?: ConnectionKind | undefined;
  /** The descriptors that serving one connection takes. Default: 1. */
  readonly descriptorsEach?: number | undefined;
  /** Limit of open connections. Further ones are closed at once. */
  readonly connectionsMax?: number | undefined;
  /** Limit of connections that wait for `serve`. Beyond it, the oldest is closed. */
  readonly waitingMax?: number | undefined;
  /** Shares a TCP port with other processes that ask for the same (SO_REUSEPORT). Not on macOS. */
  readonly reusePort?: boolean | undefined;
  /** Called with errors of accepting, such as a lack of descriptors. The port stays open. */
  readonly onError?: ((error: Error) => void) | undefined;
}

/** A source of connections for a `Listener`. */
export type Acceptor = Pick<Port, "number" | "serve" | "close">;

/**
 * A listening socket. Clients can connect as soon as `Port.open` has opened it, and wait until a
 * `Listener` serves them.
 */
export class Port {
  readonly #server: Server;
  readonly #options: PortOptions;
  readonly #waiting = new Set<Socket>();
  #serve: ((socket: Socket) => void) | undefined;
  #reportedAtMs = -Infinity;

  private constructor(options: PortOptions) {
    this.#options = options;
    // A client that has ended its half of the connection may still wait for an answer.
    const rules = { noDelay: true, allowHalfOpen: true };
    this.#server = createServer(rules, (socket) => this.#accept(socket));
    this.#server.maxConnections = options.connectionsMax ?? CONNECTIONS_MAX;
  }

  /** Opens a port. Rejects with etcd's text if the address is not available. */
  static async open(address: Address, options: PortOptions = {}): Promise<Port> {
    const port = new Port(options);
    await listenOn(port.#server, address, options);
    port.#server.on("error", (error) => options.onError?.(error));
    return port;
  }

  /** The port number, which the system chooses if port 0 was requested. */
  get number(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  /** Calls `serve` for each connection, first for those that wait. */
  serve(serve: (socket: Socket) => void): void {
    this.#serve = serve;
    for (const socket of this.#waiting) serve(socket);
    this.#waiting.clear();
  }

  /** Accepts no more connections, and closes those that wait. */
  close(): void {
    this.#server.close();
    for (const socket of this.#waiting) socket.destroy();
  }

  #accept(socket: Socket): void {
    const { kind = "clients", descriptorsEach = 1 } = this.#options;
    if (!descriptors.take(kind, descriptorsEach)) return this.#refuse(socket);
    socket.once("close", () => descriptors.give(kind, descriptorsEach));
    (this.#serve ?? this.#wait)(socket);
  }

  /** etcd leaves such a connection in the kernel's backlog, but Node cannot pause a listener. */
  #refuse(socket: Socket): void {
    socket.destroy();
    if (performance.now() - this.#reportedAtMs < REPORT_MS) return;
    this.#reportedAtMs = performance.now();
    const text = `too many connections for the limit of ${fileLimit()} open files (ulimit -n)`;
    // This is no bug, so the log needs no stack.
    this.#options.onError?.(Object.assign(new Error(text), { stack: text }));
  }

  readonly #wait = (socket: Socket): void => {
    // Without a listener, an error of one connection would end the process.
    socket.on("error", () => socket.destroy());
    socket.on("close", () => this.#waiting.delete(socket));
    this.#waiting.add(socket);
    const [oldest] = this.#waiting;
    if (this.#waiting.size > (this.#options.waitingMax ?? WAITING_MAX)) oldest!.destroy();
  };
}

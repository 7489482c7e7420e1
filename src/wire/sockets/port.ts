import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import type { Address } from "./addresses.ts";
import { listenOn } from "./bind.ts";

const CONNECTIONS_MAX = 65_536;
const WAITING_MAX = 1024;

export interface PortOptions {
  /** Limit of open connections. Further ones are closed at once. */
  readonly connectionsMax?: number | undefined;
  /** Limit of connections that wait for `serve`. Beyond it, the oldest is closed. */
  readonly waitingMax?: number | undefined;
  /** Shares a TCP port with other processes that ask for the same (SO_REUSEPORT). Not on macOS. */
  readonly reusePort?: boolean | undefined;
  /** Called with errors of accepting, for example EMFILE. The port stays open. */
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
  readonly #waitingMax: number;
  readonly #waiting = new Set<Socket>();
  #serve: ((socket: Socket) => void) | undefined;

  private constructor({ connectionsMax, waitingMax }: PortOptions) {
    // A client that has ended its half of the connection may still wait for an answer.
    const rules = { noDelay: true, allowHalfOpen: true };
    this.#server = createServer(rules, (socket) => (this.#serve ?? this.#wait)(socket));
    this.#server.maxConnections = connectionsMax ?? CONNECTIONS_MAX;
    this.#waitingMax = waitingMax ?? WAITING_MAX;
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

  readonly #wait = (socket: Socket): void => {
    // Without a listener, an error of one connection would end the process.
    socket.on("error", () => socket.destroy());
    socket.on("close", () => this.#waiting.delete(socket));
    this.#waiting.add(socket);
    const [oldest] = this.#waiting;
    if (this.#waiting.size > this.#waitingMax) oldest!.destroy();
  };
}

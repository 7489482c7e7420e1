import { randomUUID } from "node:crypto";
import type { Socket } from "node:net";
import { type Acceptor, listenInProcess, parseAddress, Port } from "../../wire/sockets/index.ts";
import { setFrozen, socketPair } from "./pipe.ts";

/** This many connections wait for a member. Further ones are closed. */
const WAITING_MAX = 1024;

/**
 * The address of a member, which outlasts kills and restarts. If a killed member freed its port, a
 * parallel test could get the port, and with it the clients of this test.
 */
export class ReservedPort implements Acceptor {
  /** 0 without a TCP port. */
  number = 0;
  endpoint = "";
  /** Frees the address. */
  release = (): void => {};
  readonly #served = new Set<Socket>();
  /** The connections that have arrived since `hold`. */
  #waiting: Set<Socket> | undefined;
  #isFrozen = false;
  #serve = refuse;

  /** `port`: 0 for a free one, false for none. Rejects if the port is in use. */
  async open(port: number | false, scheme: string): Promise<void> {
    if (port === false) return this.#openInProcess();
    const tcp = await Port.open(parseAddress(`http://127.0.0.1:${port}`));
    tcp.serve((socket) => this.#accept(socket));
    this.number = tcp.number;
    this.endpoint = `${scheme}://127.0.0.1:${tcp.number}`;
    this.release = () => tcp.close();
  }

  serve(serve: (socket: Socket) => void): void {
    this.#serve = serve;
  }

  /** Refuses connections until the next `serve`. */
  close(): void {
    this.#serve = refuse;
  }

  /** Lets new connections wait until `resume`. */
  hold(): void {
    this.#waiting ??= new Set();
  }

  /** Stops the bytes of the open connections until `resume`. */
  freeze(): void {
    this.#setFrozen({ isFrozen: true });
  }

  resume(): void {
    this.#setFrozen({ isFrozen: false });
    const waiting = this.#waiting ?? [];
    this.#waiting = undefined;
    for (const socket of waiting) if (!socket.destroyed) this.#accept(socket);
  }

  #setFrozen({ isFrozen }: { readonly isFrozen: boolean }): void {
    if (isFrozen === this.#isFrozen) return;
    this.#isFrozen = isFrozen;
    for (const socket of this.#served) setFrozen(socket, { isFrozen });
  }

  #accept(socket: Socket): void {
    if (this.#waiting?.size === WAITING_MAX) return refuse(socket);
    const sockets = this.#waiting ?? this.#served;
    sockets.add(socket.on("close", () => sockets.delete(socket)));
    if (this.#waiting === undefined) this.#serve(socket);
    // Without a listener, an error of one connection would end the process.
    else socket.on("error", () => socket.destroy());
  }

  #openInProcess(): void {
    const name = randomUUID();
    this.endpoint = `memory://${name}`;
    this.release = listenInProcess(name, () => {
      const [client, server] = socketPair();
      this.#accept(server);
      return client;
    });
  }
}

function refuse(socket: Socket): void {
  socket.destroy();
}

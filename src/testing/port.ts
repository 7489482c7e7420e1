import type { Socket } from "node:net";
import { type Acceptor, crypto, listenInProcess, parseAddress, Port } from "../net/index.ts";
import { socketPair } from "./pipe.ts";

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
  #serve = refuse;

  /** `port`: 0 for a free one, false for none. Rejects if the port is in use. */
  async open(port: number | false, scheme: string): Promise<void> {
    if (port === false) return this.#openInProcess();
    const tcp = await Port.open(parseAddress(`http://127.0.0.1:${port}`));
    tcp.serve((socket) => this.#serve(socket));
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

  #openInProcess(): void {
    const name = crypto().randomUUID();
    this.endpoint = `memory://${name}`;
    this.release = listenInProcess(name, () => {
      const [client, server] = socketPair();
      this.#serve(server);
      return client;
    });
  }
}

function refuse(socket: Socket): void {
  socket.destroy();
}

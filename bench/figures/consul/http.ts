/**
 * A connection that sends one HTTP/1.1 request at a time. Node's own client would take CPU time
 * from Consul, which shares the cores with it.
 */
import { once } from "node:events";
import { connect, type Socket } from "node:net";

export class HttpConnection {
  readonly #socket: Socket;
  #received = "";
  #answer: PromiseWithResolvers<string> | undefined;

  private constructor(socket: Socket) {
    this.#socket = socket;
    socket.on("data", (chunk: Buffer) => this.#receive(chunk.toString("latin1")));
    socket.on("error", (error) => this.#answer?.reject(error));
    socket.on("close", () => this.#answer?.reject(new Error("the connection has closed")));
  }

  static async connect(port: number): Promise<HttpConnection> {
    const socket = connect({ host: "127.0.0.1", port, noDelay: true });
    await once(socket, "connect");
    return new HttpConnection(socket);
  }

  /** Resolves with the answer's body. Rejects unless it has the status 200 and a Content-Length. */
  request(methodAndPath: string, body: string = ""): Promise<string> {
    this.#answer = Promise.withResolvers();
    const head = `${methodAndPath} HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${body.length}`;
    this.#socket.write(`${head}\r\n\r\n${body}`, "latin1");
    return this.#answer.promise;
  }

  close(): void {
    this.#socket.destroy();
  }

  #receive(text: string): void {
    this.#received += text;
    const headEnd = this.#received.indexOf("\r\n\r\n");
    if (headEnd < 0) return;
    const [head, body] = [this.#received.slice(0, headEnd), this.#received.slice(headEnd + 4)];
    const length = Number(/^Content-Length: (\d+)/m.exec(head)?.[1]);
    if (body.length < length) return;
    if (head.startsWith("HTTP/1.1 200") && body.length === length) this.#answer!.resolve(body);
    else this.#answer!.reject(new Error(this.#received));
    this.#received = "";
  }
}

/** A relay in front of the S3 server, which counts requests and lets some of them fail. */
import { once } from "node:events";
import { createServer, type IncomingMessage, request, type ServerResponse } from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { AddressInfo } from "node:net";

/**
 * `page`: a proxy answers in the server's place. `lost`: the server does the work, but its answer
 * is lost. `cut`: the answer breaks off.
 */
export type Fault = "503" | "page" | "lost" | "cut";

export class Relay {
  /** The method and the path of each request. */
  readonly requests: string[] = [];
  fault: (request: string) => Fault | undefined = () => undefined;
  port = 0;
  readonly #serverPort: number;

  constructor(serverPort: number) {
    this.#serverPort = serverPort;
  }

  async listen(tls?: { key: Buffer; cert: Buffer }): Promise<this> {
    const pass = this.#pass.bind(this);
    const server = tls === undefined ? createServer(pass) : createTlsServer(tls, pass);
    await once(server.listen(0, "127.0.0.1").unref(), "listening");
    this.port = (server.address() as AddressInfo).port;
    return this;
  }

  #pass(incoming: IncomingMessage, outgoing: ServerResponse): void {
    const { method, url: path, headers } = incoming;
    this.requests.push(`${method} ${path}`);
    const fault = this.fault(`${method} ${path}`);
    if (fault === "503") {
      const error = "<Error><Code>SlowDown</Code><Message>Reduce your rate.</Message></Error>";
      outgoing.writeHead(503).end(error);
      return;
    }
    if (fault === "page") return void outgoing.end("<html><body>Please sign in</body></html>");
    const onward = request({ host: "127.0.0.1", port: this.#serverPort, method, path, headers });
    onward.on("error", () => outgoing.destroy());
    outgoing.on("close", () => outgoing.writableFinished || onward.destroy());
    incoming.pipe(onward).on("response", (answer: IncomingMessage) => {
      answer.on("error", () => outgoing.destroy());
      if (fault === "lost") return void outgoing.destroy();
      outgoing.writeHead(answer.statusCode!, answer.headers);
      if (fault === undefined) return void answer.pipe(outgoing);
      answer.once("data", (chunk: Buffer) => {
        answer.pause();
        outgoing.write(chunk.subarray(0, chunk.length >> 1), () => outgoing.destroy());
      });
    });
  }
}

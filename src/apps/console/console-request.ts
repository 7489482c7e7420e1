import { type Http1Exchange, TOO_MANY_BODIES } from "../../server/grpc-and-json/index.ts";
import { canceled } from "../../client/core/index.ts";
import { Problem, Reply } from "../../server/http-api/index.ts";
import type { Principal } from "./access/principal.ts";
import { isApiPath } from "./guard.ts";
import type { Places, Visitor } from "./load/places.ts";

const TOKEN_FIELD = "quord-session";
const PROBLEM = { "Content-Type": "application/problem+json" };
const TEXT = { "Content-Type": "text/plain; charset=utf-8" };

/** One HTTP request. Its body stays in the socket until the checks have passed. */
export class ConsoleRequest {
  readonly exchange: Http1Exchange;
  readonly reply: Reply;
  /**
   * The session token, or empty. It is never a cookie, since cookies are sent to all ports of a
   * host.
   */
  token: string;
  /** Set once the authenticator has accepted the token. */
  principal: Principal | undefined;
  /** Frees the request's place, if it has one. */
  leave = (): void => {};
  #body: Promise<Uint8Array | string> | undefined;
  #isReading = false;

  constructor(exchange: Http1Exchange) {
    this.exchange = exchange;
    this.reply = new Reply(exchange);
    // The page sends its token in its own header, so that `Authorization` stays free for a proxy
    // that asks for a password. Other callers may use `Bearer`.
    const bearer = /^Bearer +(\S+)$/i.exec(exchange.field("authorization") ?? "")?.[1];
    this.token = exchange.field(TOKEN_FIELD) ?? bearer ?? "";
  }

  get isWrite(): boolean {
    return this.exchange.method !== "GET" && this.exchange.method !== "HEAD";
  }

  /** The length that the request announces for its body; Infinity if it comes in chunks. */
  get bodyBytes(): number {
    const isChunked = this.exchange.field("transfer-encoding") !== undefined;
    return isChunked ? Infinity : Number.parseInt(this.exchange.field("content-length") ?? "0", 10);
  }

  /**
   * Sets the limit of the body, and leaves the body unread. Call it before any `await`: otherwise
   * the body is dropped.
   */
  expectBody(bytesMax: number): void {
    if (this.#body !== undefined) return;
    this.#body = new Promise((resolve) => this.exchange.readBody(bytesMax, resolve));
    if (bytesMax > 0) this.exchange.request.pause();
  }

  /**
   * Resolves when the request has one of the places. It keeps the place until its answer is sent,
   * or until `leave`. Rejects if too many requests wait, or the client has gone.
   */
  enter(places: Places, user: string): Promise<void> {
    const { exchange } = this;
    if (!exchange.request.isOpen) return Promise.reject(canceled());
    return new Promise((resolve, reject) => {
      const visitor: Visitor = {
        user,
        isWaitingForClient: () => this.#isReading || exchange.bufferedBytes > 0,
        enter: resolve,
        disconnect: () => exchange.disconnect(),
      };
      this.leave = exchange.onOver = () => {
        places.leave(visitor);
        reject(canceled());
      };
      if (!places.ask(visitor)) reject(new Problem(429, "too many of your requests are waiting"));
    });
  }

  /** Reads the body that `expectBody` has allowed. Rejects with `Problem`. */
  async body(): Promise<Uint8Array> {
    const body = await this.#read();
    if (typeof body !== "string") return body;
    throw new Problem(
      body === TOO_MANY_BODIES ? 429 : body.includes("too large") ? 413 : 400,
      body,
    );
  }

  async fail(problem: Problem): Promise<void> {
    // An unread body is read to its end, so that the client sees the answer, but is not kept.
    this.exchange.releaseCapacity();
    await this.#read();
    const { exchange, reply } = this;
    // The reply has begun, so cut the connection: a partial file must not look complete.
    if (reply.hasBegun) return exchange.request.cut();
    const { status, fields, message, json } = problem;
    const isTab = !isApiPath(exchange.rawPath) && exchange.field("accept")?.includes("text/html");
    if (isTab) return reply.send(status, { ...fields, ...TEXT }, `quord console: ${message}\n`);
    // A 401 would make the browser forget the proxy's password, so 403 is sent. The page reads the
    // real status from the body.
    const isPastProxy = exchange.field(TOKEN_FIELD) && exchange.field("authorization");
    if (status === 401 && isPastProxy) return reply.send(403, PROBLEM, JSON.stringify(json));
    reply.fail(problem);
  }

  async #read(): Promise<Uint8Array | string> {
    this.expectBody(0);
    const { request } = this.exchange;
    if (request.isPaused) request.resume();
    this.#isReading = true;
    const body = await this.#body!;
    this.#isReading = false;
    return body;
  }
}

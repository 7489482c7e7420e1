import { type Exchange, Http1Exchange, TOO_MANY_BODIES } from "../../server/grpc-and-json/index.ts";
import { Problem, Reply } from "../../server/http-api/index.ts";
import type { Principal } from "./access/principal.ts";
import { isApiPath } from "./guard.ts";

const TOKEN_FIELD = "quord-session";
const PROBLEM = { "Content-Type": "application/problem+json" };
const TEXT = { "Content-Type": "text/plain; charset=utf-8" };

/** One HTTP request. Its body is read only after the checks have decided how long it may be. */
export class ConsoleRequest {
  readonly exchange: Exchange;
  readonly reply: Reply;
  /**
   * The session token, or empty. It is never a cookie, since cookies are sent to all ports of a
   * host.
   */
  token: string;
  /** Set once the authenticator has accepted the token. */
  principal: Principal | undefined;
  #body: Promise<Uint8Array | string> | undefined;

  constructor(exchange: Exchange) {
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

  /**
   * Reads the body. Call it before any `await`, since the connection does not buffer an unread
   * body. Rejects with `Problem`.
   */
  async body(bytesMax: number): Promise<Uint8Array> {
    const body = await this.#read(bytesMax);
    if (typeof body !== "string") return body;
    throw new Problem(
      body === TOO_MANY_BODIES ? 429 : body.includes("too large") ? 413 : 400,
      body,
    );
  }

  dropUnwantedBody(): void {
    void this.#read(0);
  }

  async fail(problem: Problem): Promise<void> {
    await this.#read(0);
    const { exchange, reply } = this;
    // The reply has begun, so cut the connection: a partial file must not look complete.
    if (reply.hasBegun && exchange instanceof Http1Exchange) return exchange.request.cut();
    const { status, fields, message, json } = problem;
    const isTab = !isApiPath(exchange.rawPath) && exchange.field("accept")?.includes("text/html");
    if (isTab) return reply.send(status, { ...fields, ...TEXT }, `quord console: ${message}\n`);
    // A 401 would make the browser forget the proxy's password, so 403 is sent. The page reads the
    // real status from the body.
    const isPastProxy = exchange.field(TOKEN_FIELD) && exchange.field("authorization");
    if (status === 401 && isPastProxy) return reply.send(403, PROBLEM, JSON.stringify(json));
    reply.fail(problem);
  }

  #read(bytesMax: number): Promise<Uint8Array | string> {
    return (this.#body ??= new Promise((resolve) => this.exchange.readBody(bytesMax, resolve)));
  }
}

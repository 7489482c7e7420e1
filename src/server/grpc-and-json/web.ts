import { escapeHtml, redirection } from "../../wire/http1/index.ts";
import { Access, isFromPage, unlistedHostText } from "./access.ts";
import type { Exchange, Fields, RequestHead } from "./exchange.ts";
import type { Gateway } from "./gateway.ts";
import { type Parts, PartWriter } from "./part-writer.ts";
import { handshake, type Handshake, isWebSocket } from "./web-socket.ts";

/** A response that does not come from the API. */
export interface Page {
  readonly status: number;
  readonly fields: Fields;
  /** The whole text, or parts that are made while they are sent. */
  readonly body: string | Parts;
}

/** Makes a page for each request. */
export interface PageMaker {
  /** Other methods than GET are refused. */
  readonly isGetOnly: boolean;
  make(head: RequestHead): Promise<Page>;
}

export interface Pages {
  /**
   * Paths that have pages below them, for example `/debug/pprof/`. Without the slash they redirect
   * there.
   */
  readonly folders: readonly string[];
  find(path: string): PageMaker | undefined;
}

/**
 * Answers all requests under a path by its own rules: `Web` applies no redirects, CORS or host
 * check to them.
 */
export interface Mount {
  readonly bodyBytesMax: number;
  /** If the body could not be read, `body` is a text that says why: see `Exchange.readBody`. */
  serve(exchange: Exchange, body: Uint8Array | string): void;
}

/** Requests for pages need no body: what a client sends is discarded. */
const NO_BODY_BYTES = 0;

/** The paths at which a GET can read secrets. `/v3/` takes only POSTs and WebSockets. */
const SECRET_PATHS = /^\/(?:v1|debug)\//;

export interface WebOptions {
  readonly pages: Pages;
  readonly gateway?: Gateway | undefined;
  /** Serves `/v1/`, except for the paths that `pages` has there. */
  readonly httpApi?: Mount | undefined;
  /** Which web pages may call; by default none. */
  readonly access?: Access | undefined;
  /** Only a member's client port applies the whitelist of hosts, and sends CORS fields. */
  readonly isClientPort?: boolean;
  readonly onError: (error: unknown) => void;
  /** Whether authentication is on now. */
  readonly isAuthEnabled?: () => boolean;
  /** Called with each refused host. */
  readonly onRefused?: (host: string) => void;
}

/** Serves requests that are not gRPC: the JSON gateway and plain pages. */
export class Web {
  readonly #options: WebOptions;
  readonly #access: Access;
  readonly #folders: readonly string[];

  constructor(options: WebOptions) {
    this.#options = options;
    this.#access = options.access ?? new Access();
    const { pages, gateway } = options;
    this.#folders = gateway === undefined ? pages.folders : ["/v3/", ...pages.folders];
  }

  serve(exchange: Exchange): void {
    const { gateway, httpApi, pages, isClientPort = false } = this.#options;
    const isMounted = httpApi !== undefined && exchange.rawPath.startsWith("/v1/");
    if (isMounted && pages.find(exchange.rawPath) === undefined) {
      return exchange.readBody(httpApi.bodyBytesMax, (body) => httpApi.serve(exchange, body));
    }
    const path = apiPath(exchange.path);
    if (path === undefined) return this.#answer(exchange, BAD_REQUEST, {});
    const refusal = this.#refusalOf(exchange, path);
    if (refusal?.status === 421) this.#options.onRefused?.(exchange.field("host") ?? "");
    if (refusal !== undefined) return this.#answer(exchange, refusal, {});
    const fields = isClientPort ? this.#access.corsFields(exchange) : {};
    if (isClientPort && exchange.method === "OPTIONS") return this.#answer(exchange, EMPTY, fields);
    const elsewhere = redirection(path, this.#folders);
    if (elsewhere !== undefined) this.#answer(exchange, redirect(exchange, elsewhere), fields);
    else if (gateway === undefined || !path.startsWith("/v3/")) {
      exchange.readBody(NO_BODY_BYTES, () =>
        exchange.whenCapacity(() => this.#servePage(exchange, path, fields)),
      );
    } else if (isWebSocket(exchange)) {
      // A valid handshake was already handled by `upgrade`, so this one has failed.
      const failed = handshake(exchange) as { status: number };
      const page = errorPage(failed.status, failed.status === 405 ? NOT_ALLOWED : "Bad Request");
      this.#answer(exchange, page, { ...fields, "Sec-WebSocket-Version": "13" });
    } else gateway.serve(exchange, path, fields);
  }

  /** The answer to a valid request for a WebSocket; undefined for other requests. */
  upgrade(head: RequestHead): Handshake | undefined {
    if (!isWebSocket(head) || this.#options.gateway === undefined) return undefined;
    const path = apiPath(head.path) ?? "";
    if (!path.startsWith("/v3/") || this.#refusalOf(head, path) !== undefined) return undefined;
    const result = handshake(head);
    return "status" in result ? undefined : result;
  }

  /** Serves the JSON gateway over a WebSocket. */
  serveSocket(exchange: Exchange): void {
    this.#options.gateway!.serve(exchange, apiPath(exchange.path)!, {});
  }

  #refusalOf(head: RequestHead, path: string): Page | undefined {
    if (this.#options.isClientPort === true && !this.#access.isWhitelisted(head)) {
      return errorPage(421, unlistedHostText(head));
    }
    if (SECRET_PATHS.test(path) && !this.#access.admitsHost(head)) {
      return errorPage(421, this.#access.hostRefusalText(head));
    }
    if (!this.#access.admitsOrigin(head)) return OTHER_ORIGIN;
    return this.#hasIgnoredName(head, path) ? IGNORED_NAME : undefined;
  }

  /**
   * The gateway never takes a certificate's common name as the user (CVE-2018-16886), and etcd
   * refuses such a certificate while authentication is on. quord does so only for a web page, for
   * which a browser shows the certificate unasked. A program may sign in with a password.
   */
  #hasIgnoredName(head: RequestHead, path: string): boolean {
    if (!head.tls?.commonName || !isFromPage(head)) return false;
    const { gateway, isAuthEnabled } = this.#options;
    return gateway !== undefined && path.startsWith("/v3/") && isAuthEnabled?.() === true;
  }

  #servePage(exchange: Exchange, path: string, fields: Fields): void {
    const page = this.#options.pages.find(path);
    if (page === undefined) send(exchange, /^\/v2(\/|$)/.test(path) ? NO_V2 : NOT_FOUND, fields);
    else if (page.isGetOnly && exchange.method !== "GET") {
      send(exchange, errorPage(405, NOT_ALLOWED), { ...fields, Allow: "GET" });
    } else {
      // Many clients may wait for the same page, so each answer waits until its connection has
      // capacity.
      const answer = (made: Page) => exchange.whenCapacity(() => send(exchange, made, fields));
      page.make(exchange).then(answer, this.#options.onError);
    }
  }

  #answer(exchange: Exchange, page: Page, fields: Fields): void {
    exchange.readBody(NO_BODY_BYTES, () => send(exchange, page, fields));
  }
}

/** `/v3alpha/` and `/v3beta/` are older names of `/v3/`. */
function apiPath(path: string | undefined): string | undefined {
  return path?.replace(/^\/v3(alpha|beta)\//, "/v3/");
}

function send(exchange: Exchange, { status, fields, body }: Page, more: Fields): void {
  const all = { ...more, ...fields };
  if (typeof body === "string") {
    exchange.respond(status, all, body);
    return;
  }
  exchange.begin(status, all);
  const writer = new PartWriter(exchange);
  exchange.onGone = () => writer.stop();
  if (exchange.method !== "HEAD") writer.write(body);
  writer.finish(() => exchange.end());
}

/** A page of plain text as Go's `http.Error` writes it. */
export function errorPage(status: number, text: string): Page {
  const fields = {
    "Content-Type": "text/plain; charset=utf-8",
    "X-Content-Type-Options": "nosniff",
  };
  return { status, fields, body: `${text}\n` };
}

const NOT_ALLOWED = "Method Not Allowed";
const NOT_FOUND = errorPage(404, "404 page not found");
const NO_V2 = errorPage(
  404,
  "404 page not found\nquord does not serve the v2 API, which etcd removed in 3.6. Set the client " +
    "to the v3 API (gRPC, or JSON under /v3/; for etcdctl, ETCDCTL_API=3). " +
    "See docs/guides/moving.md.",
);
const OTHER_ORIGIN = errorPage(403, "a web page may call only if --cors names its origin");
const IGNORED_NAME = errorPage(
  400,
  "CommonName of client sending a request against gateway will be ignored and not used as expected",
);
const EMPTY: Page = { status: 200, fields: {}, body: "" };
/** The answer to a malformed path over HTTP/2. Over HTTP/1 the module `http1` refuses it. */
const BAD_REQUEST = errorPage(400, "400 Bad Request");

function redirect({ method, rawQuery }: RequestHead, path: string): Page {
  const location = encodeURI(path) + (rawQuery === "" ? "" : `?${rawQuery}`);
  const hasBody = method === "GET";
  const type = hasBody || method === "HEAD" ? { "Content-Type": "text/html; charset=utf-8" } : {};
  const body = `<a href="${escapeHtml(location)}">Temporary Redirect</a>.\n\n`;
  return { status: 307, fields: { ...type, Location: location }, body: hasBody ? body : "" };
}

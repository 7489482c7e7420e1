import type { Fields, RequestHead } from "./exchange.ts";
import { canonicalHost, isLoopback, mayBePublic } from "./host-names.ts";

const METHODS = "POST, GET, OPTIONS, PUT, DELETE";
const HEADERS = "accept, content-type, authorization";
const NONE: Fields = {};

/** The longest name in DNS. */
const HOST_LENGTH_MAX = 253;

type Head = Pick<RequestHead, "method" | "field" | "tls">;

export interface AccessOptions {
  /** The origins whose pages may call, or `*` for all. Their hosts count as `ownHosts`. */
  readonly cors?: readonly string[];
  /** If it is not empty, the only hosts that `isWhitelisted` allows, or `*` for all. */
  readonly hostWhitelist?: readonly string[];
  /** Names of this server. Only those that public DNS could have need to be here. */
  readonly ownHosts?: readonly string[];
  /** Adds the origins on loopback to `cors`, and all trusted hosts to `hostWhitelist`. */
  readonly hasLoopbackPages?: boolean;
  /** Whether a caller needs a password at this moment, which a foreign page does not have. */
  readonly hasUsers?: () => boolean;
}

/**
 * Keeps foreign web pages out. It judges only what a browser must send and a script cannot change,
 * so it need not know which client calls. Without options it admits no page.
 *
 * A page has two ways to a server. It can call across origins, and then its browser says so: see
 * `admitsOrigin`. Or its own host name can resolve to the server (DNS rebinding). The browser then
 * still sends `Origin` with each write and each WebSocket, but not with a GET: see `admitsHost`.
 */
export class Access {
  readonly #origins: ReadonlySet<string>;
  readonly #whitelist: readonly string[];
  readonly #ownHosts: ReadonlySet<string>;
  readonly #hasLoopbackPages: boolean;
  readonly #hasUsers: () => boolean;

  constructor(options: AccessOptions = {}) {
    const { cors = [], hostWhitelist = [], ownHosts = [] } = options;
    const corsHosts = cors.flatMap((origin) => URL.parse(origin)?.hostname ?? []);
    this.#origins = new Set([...cors, ...cors.map(asBrowsersSend)]);
    this.#whitelist = hostWhitelist;
    this.#ownHosts = new Set([...ownHosts, ...corsHosts, ...hostWhitelist].map(canonicalHost));
    this.#hasLoopbackPages = options.hasLoopbackPages ?? false;
    this.#hasUsers = options.hasUsers ?? (() => false);
  }

  /** Whether the request passes `--host-whitelist`. As in etcd, only client ports ask this. */
  isWhitelisted(head: Head): boolean {
    if (this.#whitelist.length === 0 || head.tls !== undefined) return true;
    if (this.#hasLoopbackPages && this.#isSafeFromRebinding(head)) return true;
    return this.#whitelist.includes("*") || this.#whitelist.includes(hostOf(head));
  }

  /** False if the request may be a rebound page's. Ask this wherever a GET can read secrets. */
  admitsHost(head: Head): boolean {
    return (
      this.#whitelist.includes("*") || this.#isNamedIn(head) || this.#isSafeFromRebinding(head)
    );
  }

  /**
   * False if the request comes from a web page whose origin is not allowed. CORS alone is not
   * enough: a browser sends a simple POST without a preflight, and has no CORS for a WebSocket
   * (RFC 6455 §10.2).
   */
  admitsOrigin(head: Head): boolean {
    if (this.#origins.has("*") || !isFromPage(head) || isFollowedLink(head)) return true;
    return this.#isNamedIn(head) || (isSameOrigin(head) && this.#isSafeFromRebinding(head));
  }

  /** Whether this origin is allowed explicitly. A `*` in the list does not count. */
  namesOrigin(origin: string): boolean {
    if (origin !== "*" && this.#origins.has(origin)) return true;
    return this.#hasLoopbackPages && isLoopback(canonicalHost(URL.parse(origin)?.hostname ?? ""));
  }

  /** The response's CORS fields, by which browsers let a script read it. */
  corsFields(head: Head): Fields {
    if (this.#origins.has("*")) return fieldsFor("*");
    return this.#isNamedIn(head) ? fieldsFor(head.field("origin")!) : NONE;
  }

  /**
   * Why the host is refused, with a flag that admits it and all who are admitted already. A new
   * `--host-whitelist` would shut out every host that it lacks, such as the address of a probe.
   */
  hostRefusalText(head: Head): string {
    const host = hostOf(head).slice(0, HOST_LENGTH_MAX);
    const origins = new Set([...this.#origins, `http://${host}`].map(asBrowsersSend));
    const flag = this.isWhitelisted(head)
      ? `--cors=${[...origins].join(",")}`
      : `--host-whitelist=${[...this.#whitelist, host].join(",")}`;
    return (
      `the host ${JSON.stringify(host)} is not allowed, as a guard against DNS rebinding. If that ` +
      `name is yours, start a member with ${flag} or add the name to http.hosts of an agent. ` +
      "Call a grpc-proxy by its IP address"
    );
  }

  /** Over TLS the browser has compared the host with the certificate. */
  #isSafeFromRebinding(head: Head): boolean {
    if (head.tls !== undefined || this.#hasUsers()) return true;
    const host = canonicalHost(hostOf(head));
    return this.#ownHosts.has(host) || !mayBePublic(host);
  }

  #isNamedIn(head: Head): boolean {
    const origin = head.field("origin");
    return origin !== undefined && this.namesOrigin(origin);
  }
}

/** Whether a browser says that a web page has caused the request, and not its user. */
export function isFromPage(head: Pick<Head, "field">): boolean {
  // A page that embeds a URL, as an image or a script, sends no origin.
  const site = head.field("sec-fetch-site") ?? "none";
  return head.field("origin") !== undefined || (site !== "none" && site !== "same-origin");
}

/** Whether a person has opened a link in a tab. The page with the link cannot read the answer. */
function isFollowedLink(head: Head): boolean {
  const isTab = head.field("sec-fetch-dest") === "document";
  return isTab && head.method === "GET" && head.field("origin") === undefined;
}

/**
 * Whether the origin is the URL that is called, perhaps at a proxy that ends TLS. Python's
 * websocket-client sends such an origin. A foreign page gets it only by DNS rebinding.
 */
function isSameOrigin(head: Head): boolean {
  const schemes = head.tls === undefined ? ["http", "https"] : ["https"];
  return schemes.some((scheme) => head.field("origin") === `${scheme}://${head.field("host")}`);
}

/** An origin as browsers send it: in lower case, and without the default port. */
function asBrowsersSend(origin: string): string {
  return /^https?:/i.test(origin) ? (URL.parse(origin)?.origin ?? origin) : origin;
}

/** The fields that let a page of this origin call `/v1/`, and read the answer. */
export function apiCorsFields(origin: string): Fields {
  return {
    "Access-Control-Allow-Origin": origin,
    "Access-Control-Allow-Methods": "GET, HEAD, PUT, POST, DELETE",
    "Access-Control-Allow-Headers":
      "Authorization, Content-Type, If-Match, If-None-Match, Last-Event-ID",
    "Access-Control-Expose-Headers": "ETag, Retry-After, Quord-Revision, Quord-Warning",
    "Access-Control-Max-Age": "600",
  };
}

function fieldsFor(origin: string): Fields {
  return {
    "Access-Control-Allow-Methods": METHODS,
    "Access-Control-Allow-Origin": origin,
    "Access-Control-Allow-Headers": HEADERS,
  };
}

/** The host without its port, or all of the text if there is no port (Go: `net.SplitHostPort`). */
function hostOf(head: Head): string {
  const host = head.field("host") ?? "";
  const match = /^(?:\[([^[\]]*)\]|([^:[\]]*)):[^:[\]]*$/.exec(host);
  return match === null ? host : (match[1] ?? match[2]!);
}

/** etcd's answer to a request that `isWhitelisted` has refused. */
export function unlistedHostText(head: Head): string {
  const host = hostOf(head);
  return `
etcd received your request, but the Host header was unrecognized.

To fix this, choose one of the following options:
- Enable TLS, then any HTTPS request will be allowed.
- Add the hostname you want to use to the whitelist in settings.
  - e.g. etcd --host-whitelist ${JSON.stringify(host)}

This requirement has been added to help prevent "DNS Rebinding" attacks (CVE-2018-5702).
`;
}

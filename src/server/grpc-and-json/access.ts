import { isIP } from "node:net";
import type { Fields, RequestHead } from "./exchange.ts";

const METHODS = "POST, GET, OPTIONS, PUT, DELETE";
const HEADERS = "accept, content-type, authorization";
const NONE: Fields = {};

/** Names by which a container reaches its machine. No public DNS answers for `.internal`. */
const CONTAINER_HOSTS = ["host.docker.internal", "host.containers.internal"];

/** Names that no public DNS answers for: those without a dot, and those of local networks. */
const PRIVATE_NAME = /^[^.]*$|\.(?:internal|local|svc)$/;

/** The longest name in DNS. */
const HOST_LENGTH_MAX = 253;

type Head = Pick<RequestHead, "method" | "rawPath" | "peer" | "field" | "fieldLine" | "tls">;

export interface AccessOptions {
  /** The origins whose pages may call, or `*` for all. */
  readonly cors?: readonly string[];
  /** If it is not empty, the only hosts that `isWhitelisted` allows, or `*` for all. */
  readonly hostWhitelist?: readonly string[];
  /** Names of this server, beside `localhost` and IP addresses. */
  readonly ownHosts?: readonly string[];
  /**
   * Adds the origins on loopback to `cors`, and all known hosts to `hostWhitelist`. Every request
   * with another host is refused, also that of a program.
   */
  readonly hasLoopbackPages?: boolean;
}

/**
 * Keeps foreign web pages out, and lets programs in. Without options it admits no page.
 *
 * A page has two ways to a server. It can call across origins, and then its browser says so: see
 * `admitsOrigin`. Or its own host name can resolve to the server (DNS rebinding). The browser then
 * still sends `Origin` with each write and each WebSocket, but not with a GET: see `admitsHost`.
 */
export class Access {
  /** Undefined if all origins are allowed. */
  readonly #origins: ReadonlySet<string> | undefined;
  readonly #whitelist: readonly string[];
  readonly #knownHosts: readonly string[];
  readonly #hasLoopbackPages: boolean;

  constructor(options: AccessOptions = {}) {
    const { cors = [], hostWhitelist = [], ownHosts = [], hasLoopbackPages = false } = options;
    const origins = new Set([...cors, ...cors.map(asBrowsersSend)]);
    this.#origins = origins.has("*") ? undefined : origins;
    this.#whitelist = hostWhitelist;
    this.#knownHosts = [...hostWhitelist, ...ownHosts, ...CONTAINER_HOSTS];
    this.#hasLoopbackPages = hasLoopbackPages;
  }

  /** Whether the request passes `--host-whitelist`. As in etcd, only client ports ask this. */
  isWhitelisted(head: Head): boolean {
    if (this.#whitelist.length === 0 || this.#allowsAnyHost(head)) return true;
    if (this.#hasLoopbackPages && this.#isKnown(head)) return true;
    return this.#whitelist.includes(hostOf(head));
  }

  /**
   * False if the request may be a page's read after DNS rebinding. Programs reach a server by names
   * that it does not know, through proxies, `/etc/hosts` and the services of Kubernetes. So an
   * unknown host alone is refused only where a default server has its keys: on loopback, in `/v1/`.
   */
  admitsHost(head: Head): boolean {
    if (this.#allowsAnyHost(head) || this.#isKnown(head)) return true;
    if (this.#hasLoopbackPages) return false;
    // A page cannot forge its origin, so `admitsOrigin` decides.
    if (head.field("origin") !== undefined) return true;
    // A browser sends its origin with every other method.
    if (["GET", "HEAD"].includes(head.method) && mayBeBrowser(head)) return false;
    return !(head.rawPath.startsWith("/v1/") && isPublicNameOnLoopback(head));
  }

  /**
   * False if the request comes from a web page whose origin is not allowed. CORS alone is not
   * enough: a browser sends a simple POST without a preflight, and has no CORS for a WebSocket
   * (RFC 6455 §10.2).
   */
  admitsOrigin(head: Head): boolean {
    if (this.#origins === undefined || !isFromPage(head) || isFollowedLink(head)) return true;
    return this.#isNamedIn(head) || this.#isOwnOrigin(head);
  }

  /** Whether this origin is allowed explicitly. A `*` in the list does not count. */
  namesOrigin(origin: string): boolean {
    if (this.#origins?.has(origin) === true) return true;
    return this.#hasLoopbackPages && isLoopback(URL.parse(origin)?.hostname ?? "");
  }

  /** The response's CORS fields, by which browsers let a script read it. */
  corsFields(head: Head): Fields {
    if (this.#origins === undefined) return fieldsFor("*");
    return this.#isNamedIn(head) ? fieldsFor(head.field("origin")!) : NONE;
  }

  /** Over TLS the browser has compared the host with the certificate. */
  #allowsAnyHost(head: Head): boolean {
    return head.tls !== undefined || this.#whitelist.includes("*");
  }

  #isKnown(head: Head): boolean {
    return hasKnownHost(head, this.#knownHosts) || isLoopback(hostOf(head).toLowerCase());
  }

  /**
   * WebSocket libraries, such as Python's websocket-client, send the URL that they call as their
   * origin. A foreign page gets that origin only by DNS rebinding. Its browser then sends
   * `Pragma: no-cache`, as the Fetch standard demands, and a script cannot change that handshake.
   */
  #isOwnOrigin(head: Head): boolean {
    const scheme = head.tls === undefined ? "http" : "https";
    if (head.field("origin") !== `${scheme}://${head.field("host")}`) return false;
    if (head.tls !== undefined || this.#isKnown(head)) return true;
    const isLibrary = has(head, "sec-websocket-key") && !has(head, "pragma");
    return isLibrary && !isPublicNameOnLoopback(head);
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

/**
 * Whether the request's host is an IP address, `localhost` or one of `names`. A foreign web page
 * cannot get such a host by DNS rebinding.
 */
export function hasKnownHost(head: Head, names: readonly string[]): boolean {
  const host = (head.field("host") ?? "localhost").toLowerCase().replace(/:\d*$/, "");
  const isAddress = isIP(host.replace(/^\[(.*)\]$/, "$1")) !== 0;
  return isAddress || host === "localhost" || names.some((name) => name.toLowerCase() === host);
}

/** Whether a person has opened a link in a tab. The page with the link cannot read the answer. */
function isFollowedLink(head: Head): boolean {
  const isTab = head.field("sec-fetch-dest") === "document";
  return isTab && head.method === "GET" && head.field("origin") === undefined;
}

/**
 * Whether a client on this machine uses a name that a site on the internet may own. Other addresses
 * of loopback are proxies for other machines: Istio's sidecar connects from 127.0.0.6.
 */
function isPublicNameOnLoopback(head: Head): boolean {
  const isLocalClient = head.peer === "127.0.0.1" || head.peer === "::1";
  return isLocalClient && !PRIVATE_NAME.test(hostOf(head).toLowerCase());
}

/**
 * True for each request that a browser sends to a host name over plain HTTP. `User-Agent` would not
 * do, because scripts can set it. By the Fetch standard, a script has no say in these three facts:
 *
 * - `Accept-Language` is present. A script can change its value, but not remove it.
 * - `Accept-Encoding` has `deflate`, unless the request has a `Range`. Deno's `fetch` differs here.
 * - `Sec-Fetch-Mode` is absent: browsers send it only over HTTPS and to `localhost`. The `fetch` of
 *   Node.js 24 differs here, and so does a browser behind a proxy that ends TLS.
 */
function mayBeBrowser(head: Head): boolean {
  if (!has(head, "accept-language") || has(head, "sec-fetch-mode")) return false;
  if (isNodeFetch(head)) return false;
  return has(head, "range") || head.field("accept-encoding")?.includes("deflate") === true;
}

/**
 * The `fetch` of Node.js 26 has all three marks of a browser, but its second field is `connection`,
 * in lower case. A script cannot set that field, and browsers write `Connection`. Most proxies drop
 * the field (RFC 9110 §7.6.1). Behind one that only lowers its name, Firefox has it in a later
 * line, and Chromium keeps scripts from changing `User-Agent`. Node.js closes after each HEAD.
 */
function isNodeFetch(head: Head): boolean {
  const connection = head.method === "HEAD" ? "close" : "keep-alive";
  const hasLine = head.fieldLine?.(1) === `connection: ${connection}`;
  return hasLine && head.field("user-agent")?.startsWith("Mozilla/") !== true;
}

function has(head: Head, field: string): boolean {
  return head.field(field) !== undefined;
}

/** Browsers resolve all names below `localhost` to loopback themselves (RFC 6761 §6.3). */
function isLoopback(host: string): boolean {
  if (isIP(host) === 4) return host.startsWith("127.");
  return host === "[::1]" || host === "localhost" || host.endsWith(".localhost");
}

/**
 * An origin as browsers send it: without the default port, which `--cors` demands, and in lower
 * case.
 */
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

/** Why `admitsHost` has refused the request, and what to do. */
export function unknownHostText(head: Head): string {
  const host = hostOf(head).slice(0, HOST_LENGTH_MAX);
  return (
    `the host ${JSON.stringify(host)} is not allowed, as a guard against DNS rebinding. ` +
    "Use localhost or an IP address. Or list all hosts that clients use: for a member as in " +
    `--host-whitelist=${host},localhost,127.0.0.1, and for an agent in http.hosts`
  );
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

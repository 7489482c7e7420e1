import { isIP } from "node:net";
import type { Fields, RequestHead } from "./exchange.ts";

const METHODS = "POST, GET, OPTIONS, PUT, DELETE";
const HEADERS = "accept, content-type, authorization";
const NONE: Fields = {};

/** Names by which a container reaches its machine. No public DNS answers for `.internal`. */
const CONTAINER_HOSTS = ["host.docker.internal", "host.containers.internal"];

type Head = Pick<RequestHead, "field" | "tls">;

export interface AccessOptions {
  readonly hostWhitelist: readonly string[];
  readonly cors: readonly string[];
  /**
   * Also allows origins on loopback, and hosts that DNS rebinding cannot fake, such as IP addresses
   * and `localhost`. An empty list then allows only those, instead of all.
   */
  readonly hasLoopbackPages?: boolean;
}

/** The hosts and origins that HTTP requests may name. An empty list or `*` allows all. */
export class Access {
  /** Undefined if all hosts are allowed. */
  readonly #hosts: ReadonlySet<string> | undefined;
  /** Undefined if all origins are allowed. */
  readonly #origins: ReadonlySet<string> | undefined;
  readonly #hasLoopbackPages: boolean;

  constructor({ hostWhitelist, cors, hasLoopbackPages = false }: AccessOptions) {
    const limitOf = (list: readonly string[]): Set<string> | undefined =>
      list.includes("*") || (list.length === 0 && !hasLoopbackPages) ? undefined : new Set(list);
    this.#hosts = limitOf(hostWhitelist);
    this.#origins = limitOf([...cors, ...cors.map(asBrowsersSend)]);
    this.#hasLoopbackPages = hasLoopbackPages;
  }

  /**
   * Why a request is refused whose host is not allowed (DNS rebinding); undefined for other
   * requests. Over TLS all hosts are allowed: the browser has compared host and certificate.
   */
  refuse(head: Head): string | undefined {
    if (head.tls !== undefined || this.#hosts === undefined) return undefined;
    if (this.#hasLoopbackPages && isLocalHost(head)) return undefined;
    const host = hostname(head.field("host") ?? "");
    return this.#hosts.has(host) ? undefined : unknownHost(host);
  }

  /**
   * False if the request comes from a web page whose origin is not allowed. With
   * `hasLoopbackPages`, also false if its host is not allowed. CORS alone is not enough: a browser
   * sends a simple POST without a preflight, and has no CORS for a WebSocket (RFC 6455 §10.2).
   */
  admits(head: Head): boolean {
    if (this.#hasLoopbackPages && this.refuse(head) !== undefined) return false;
    if (this.#origins === undefined || !isFromPage(head)) return true;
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

  /**
   * WebSocket libraries, such as Python's websocket-client, send the URL that they call as their
   * origin. A foreign page gets that origin only by DNS rebinding.
   */
  #isOwnOrigin(head: Head): boolean {
    const scheme = head.tls === undefined ? "http" : "https";
    if (head.field("origin") !== `${scheme}://${head.field("host")}`) return false;
    return head.tls !== undefined || hasKnownHost(head, [...(this.#hosts ?? [])]);
  }

  #isNamedIn(head: Head): boolean {
    const origin = head.field("origin");
    return origin !== undefined && this.namesOrigin(origin);
  }
}

/** Whether a browser says that a web page has caused the request, and not its user. */
export function isFromPage(head: Head): boolean {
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

function isLocalHost(head: Head): boolean {
  return hasKnownHost(head, CONTAINER_HOSTS) || isLoopback(hostname(head.field("host") ?? ""));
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
function hostname(host: string): string {
  const match = /^(?:\[([^[\]]*)\]|([^:[\]]*)):[^:[\]]*$/.exec(host);
  return match === null ? host : (match[1] ?? match[2]!);
}

function unknownHost(host: string): string {
  return `
etcd received your request, but the Host header was unrecognized.

To fix this, choose one of the following options:
- Enable TLS, then any HTTPS request will be allowed.
- Add the hostname you want to use to the whitelist in settings.
  - e.g. etcd --host-whitelist ${JSON.stringify(host)}

This requirement has been added to help prevent "DNS Rebinding" attacks (CVE-2018-5702).
`;
}

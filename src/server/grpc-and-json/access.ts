import type { Fields, RequestHead } from "./exchange.ts";

const METHODS = "POST, GET, OPTIONS, PUT, DELETE";
const HEADERS = "accept, content-type, authorization";
const NONE: Fields = {};

/** The hosts and origins that HTTP requests may name. An empty list or `*` allows all. */
export class Access {
  readonly #hosts: ReadonlySet<string>;
  readonly #origins: ReadonlySet<string>;

  constructor(options: { hostWhitelist: readonly string[]; cors: readonly string[] }) {
    this.#hosts = new Set(options.hostWhitelist);
    this.#origins = new Set(options.cors);
  }

  /**
   * Why a request is refused whose host is not allowed (DNS rebinding); undefined for other
   * requests. Over TLS all hosts are allowed: the browser has compared host and certificate.
   */
  refuse(head: RequestHead): string | undefined {
    if (head.tls !== undefined || allowsAll(this.#hosts)) return undefined;
    const host = hostname(head.field("host") ?? "");
    return this.#hosts.has(host) ? undefined : unknownHost(host);
  }

  /**
   * Whether the request may open a WebSocket. Browsers apply no CORS to those, so the server has to
   * check the origin (RFC 6455 §10.2). A client that names no origin is not a browser.
   */
  allowsSocket(head: RequestHead): boolean {
    const origin = head.field("origin");
    return origin === undefined || allowsAll(this.#origins) || this.namesOrigin(origin);
  }

  /** Whether the list has this very origin. `*` names none. */
  namesOrigin(origin: string): boolean {
    if (allowsAll(this.#origins)) return false;
    // `--cors` demands a port, and browsers leave the default one out.
    const port = origin.startsWith("https:") ? 443 : 80;
    return this.#origins.has(origin) || this.#origins.has(`${origin}:${port}`);
  }

  /** The response's CORS fields, by which browsers let a script read it. */
  corsFields(head: RequestHead): Fields {
    if (allowsAll(this.#origins)) return fieldsFor("*");
    const origin = head.field("origin") ?? "";
    return this.#origins.has(origin) ? fieldsFor(origin) : NONE;
  }
}

function allowsAll(list: ReadonlySet<string>): boolean {
  return list.size === 0 || list.has("*");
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

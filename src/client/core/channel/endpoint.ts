import { basename } from "node:path";
import type { ClientTls } from "../calls/connection.ts";

/** The parts of an endpoint. */
export interface Address {
  /** `host:port`, or the path of a socket. */
  readonly target: string;
  readonly socket: boolean;
  /** The socket is a test server in this process, and `target` is its name. */
  readonly isInProcess?: true;
  /** The name a server's certificate is checked against, and the `:authority` of requests. */
  readonly serverName: string;
  /** `https` and `unixs` demand TLS, `http` forbids it; otherwise the client's options decide. */
  readonly tls: "required" | "never" | "optional";
}

/** Reads `host:port`, `http://…`, `https://…`, `unix:…`, `unixs:…` and `memory://…`. */
export function parseEndpoint(endpoint: string): Address {
  const unix = /^(unixs?):(?:\/\/)?(.*)$/.exec(endpoint);
  if (unix !== null) {
    const target = unix[2]!;
    const tls = unix[1] === "unixs" ? "required" : "optional";
    return { target, socket: true, serverName: basename(target), tls };
  }
  const url = /^([a-z]+):\/\/(?:[^/?#@]*@)?([^/?#]*)/i.exec(endpoint);
  const scheme = url?.[1]!.toLowerCase();
  // In a URL, the `%` before the zone of an IPv6 address is written as `%25`.
  const target = (url?.[2] ?? endpoint).replace("%25", "%");
  if (scheme === "memory") {
    return { target, socket: true, isInProcess: true, serverName: target, tls: "never" };
  }
  const tls = scheme === "https" ? "required" : scheme === "http" ? "never" : "optional";
  return { target, socket: false, serverName: target, tls };
}

/** The scheme of an endpoint, if it has one, decides whether the client's TLS is used. */
export function tlsFor(address: Address, tls: ClientTls | undefined): ClientTls | undefined {
  if (address.tls === "optional") return tls;
  return address.tls === "required" ? (tls ?? {}) : undefined;
}

/** An endpoint without its scheme. */
export function authorityOf(endpoint: string): string {
  const at = endpoint.indexOf("://");
  return at < 0 ? endpoint.replace(/^unixs?:/, "") : endpoint.slice(at + 3);
}

import { basename } from "node:path";
import { PORT_MAX } from "../../../wire/sockets/index.ts";
import type { ClientTls } from "../calls/connection.ts";

const HOST_AND_PORT = /^[^/?#]*:(\d+)$/;
/**
 * Matches schemes such as `htps` or `grpcs`. Without the option `tls`, these would silently mean
 * plain text.
 */
const UNKNOWN_SCHEME = /^(?!(?:https?|tcp|grpc|etcd):)[a-z]+:\/\//i;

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

/** Throws a TypeError for an endpoint that a client would not use as it is written. */
export function checkEndpoint(endpoint: string, { hasTls }: { readonly hasTls: boolean }): void {
  const { target, socket, tls } = parseEndpoint(endpoint);
  if (!socket) checkHostAndPort(endpoint, target);
  if (!socket && !hasTls && UNKNOWN_SCHEME.test(endpoint))
    throw new TypeError(`the endpoint ${endpoint} has an unknown scheme; use http or https`);
  if (tls === "never" && hasTls) throw new TypeError(`the endpoint ${endpoint} would not use tls`);
}

function checkHostAndPort(endpoint: string, target: string): void {
  // This message leaves the endpoint out, because it may hold a password.
  if (endpoint.includes("@")) throw new TypeError("an endpoint has no user; use the option user");
  if (!/:\d+$/.test(target)) throw new TypeError(`the endpoint ${endpoint} has no port`);
  const port = HOST_AND_PORT.exec(target)?.[1];
  if (port === undefined || Number(port) > PORT_MAX || /[\s;]/.test(endpoint))
    throw new TypeError(`the endpoint ${endpoint} is not host:port, with or without http(s)://`);
}

/**
 * The TLS settings for dialing `address`; undefined means plain text. A scheme that demands or
 * forbids TLS overrides the client's settings `tls`.
 */
export function tlsFor(address: Address, tls: ClientTls | undefined): ClientTls | undefined {
  if (address.tls === "optional") return tls;
  return address.tls === "required" ? (tls ?? {}) : undefined;
}

/** An endpoint without its scheme. */
export function authorityOf(endpoint: string): string {
  const at = endpoint.indexOf("://");
  return at < 0 ? endpoint.replace(/^unixs?:/, "") : endpoint.slice(at + 3);
}

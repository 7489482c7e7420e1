/** The endpoints that a program gives, and the ones that the cluster lists. */
import { parseEndpoint } from "../../core/index.ts";
import type { ClientOptions } from "../api/connection.ts";
import { wrong } from "../arguments.ts";

const HOST_AND_PORT = /^[^/?#]*:(\d+)$/;
/** Without the option `tls`, a scheme such as `htps` or `grpcs` would silently mean plain text. */
const UNKNOWN_SCHEME = /^(?!(?:https?|tcp|grpc|etcd):)[a-z]+:\/\//i;
const PORT_MAX = 65_535;
const THIS_MACHINE = /^(?:localhost|127\.[\d.]+|0\.0\.0\.0|\[::1?\]|):\d+$/i;

/** Throws a TypeError for an endpoint that the client would not use as it is written. */
export function endpointsOf(options: ClientOptions | undefined): string[] {
  const endpoints = [options?.endpoints ?? []].flat().flatMap((each) => {
    if (typeof each !== "string") throw wrong("an endpoint", "a string", each);
    return each
      .split(",")
      .map((part) => part.trim())
      .filter(Boolean);
  });
  if (endpoints.length === 0) throw new TypeError('connect needs { endpoints: ["host:port"] }');
  for (const endpoint of endpoints) {
    const { target, socket, tls } = parseEndpoint(endpoint);
    if (!socket) checkHostAndPort(endpoint, target);
    if (!socket && !options?.tls && UNKNOWN_SCHEME.test(endpoint))
      throw new TypeError(`the endpoint ${endpoint} has an unknown scheme; use http or https`);
    if (tls === "never" && options?.tls)
      throw new TypeError(`the endpoint ${endpoint} would not use tls`);
  }
  return [...new Set(endpoints)];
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
 * The given endpoints, and the listed URLs that are safe beside them. A client with TLS never turns
 * to plain text. A distant member that advertises `localhost`, as it does by default, would lead
 * the client to another cluster. The given endpoints stay, as they may be the only way in.
 */
export function withMembers(
  given: { readonly endpoints: readonly string[]; readonly hasTls: boolean },
  listed: readonly string[],
): string[] {
  const addresses = given.endpoints.map(parseEndpoint);
  const isSecure = given.hasTls || addresses.some(({ tls }) => tls === "required");
  const added = listed.filter((url) => {
    const { target, tls } = parseEndpoint(url);
    if (isSecure !== (tls === "required")) return false;
    if (isOnThisMachine(url) && !given.endpoints.some(isOnThisMachine)) return false;
    return addresses.every((address) => address.target !== target);
  });
  return [...given.endpoints, ...new Set(added.toSorted())];
}

function isOnThisMachine(endpoint: string): boolean {
  const { socket, target } = parseEndpoint(endpoint);
  return socket || THIS_MACHINE.test(target);
}

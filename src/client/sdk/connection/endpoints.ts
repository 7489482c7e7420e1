/** The endpoints that a program gives, and the ones that the cluster lists. */
import { checkEndpoint, parseEndpoint } from "../../core/index.ts";
import type { ClientOptions } from "../api/connection.ts";
import { wrong } from "../arguments.ts";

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
  for (const endpoint of endpoints) checkEndpoint(endpoint, { hasTls: Boolean(options?.tls) });
  return [...new Set(endpoints)];
}

/**
 * The given endpoints, and the listed URLs that are safe beside them. A client with TLS never adds
 * a URL without TLS. A URL on this machine is added only if a given endpoint is on this machine
 * too: remote members advertise `localhost` by default, which would lead the client to another
 * cluster. The given endpoints always stay, as they may be the only ones that work.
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

import { connectChannel } from "./channel.ts";
import { type Address, parseEndpoint, tlsFor } from "./endpoint.ts";
import type { DialOptions, ClientConnection } from "../calls/connection.ts";

/** Opens a connection to an endpoint. */
export function dial(endpoint: string | Address, options: DialOptions): Promise<ClientConnection> {
  const address = typeof endpoint === "string" ? parseEndpoint(endpoint) : endpoint;
  let tls = tlsFor(address, options.tls);
  if (options.hidesCertificate === true) tls &&= { ...tls, certificate: undefined, key: undefined };
  return connectChannel(address, { ...options, tls });
}

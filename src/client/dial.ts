import { connectChannel } from "./channel.ts";
import { parseEndpoint, tlsFor } from "./endpoint.ts";
import type { DialOptions, ClientConnection } from "./connection.ts";

/** Opens a connection to an endpoint. */
export function dial(endpoint: string, options: DialOptions): Promise<ClientConnection> {
  const address = parseEndpoint(endpoint);
  return connectChannel(address, { ...options, tls: tlsFor(address, options.tls) });
}

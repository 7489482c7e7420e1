/** The address of the collector is a target of gRPC. Source: grpc/doc/naming.md, and grpc-go. */
import { isIP } from "node:net";
import {
  type ClientConnection,
  dial,
  type DialOptions,
  parseEndpoint,
} from "../../client/core/index.ts";
import { splitHostPort } from "../../wire/sockets/index.ts";

export interface Target {
  /** In a form that `parseEndpoint` reads. */
  readonly endpoint: string;
  /** The DNS server to ask, as `host:port`, in place of the system's. */
  readonly nameServer?: string;
}

/** Reads `[dns:[//SERVER/]]HOST[:PORT]`, `passthrough:///HOST:PORT` and the forms for sockets. */
export function parseTarget(text: string): Target {
  if (text.startsWith("unix-abstract:")) return { endpoint: text.replace("-abstract:", ":\0") };
  if (/^(?:unixs?:|https?:\/\/)/i.test(text)) return { endpoint: text };
  const [prefix = "", server] =
    /^(?:dns:\/\/([^/]+)\/|(?:dns|passthrough):\/{0,3})/i.exec(text) ?? [];
  const endpoint = withPort(text.slice(prefix.length), 443);
  return server === undefined ? { endpoint } : { endpoint, nameServer: withPort(server, 53) };
}

/** Connects to the first address of the target that answers. Rejects with the last failure. */
export async function dialTarget(
  { endpoint, nameServer }: Target,
  options: DialOptions,
): Promise<ClientConnection> {
  const address = parseEndpoint(endpoint);
  // A header cannot hold the zero byte with which the name of an abstract socket begins.
  if (address.target.startsWith("\0"))
    return dial({ ...address, serverName: "localhost" }, options);
  const place = splitHostPort(endpoint);
  if (nameServer === undefined || place === undefined || isIP(place.host) !== 0)
    return dial(address, options);
  const { host, port } = place;
  const tls = options.tls && { ...options.tls, serverName: host };
  let failure: unknown;
  for (const ip of await askFor(host, nameServer)) {
    try {
      return await dial({ ...address, target: withPort(ip, port) }, { ...options, tls });
    } catch (error) {
      failure = error;
    }
  }
  throw failure;
}

async function askFor(host: string, nameServer: string): Promise<string[]> {
  const { lookup, Resolver } = process.getBuiltinModule("node:dns").promises;
  const { host: name = "", port = 0 } = splitHostPort(nameServer) ?? {};
  // Node aborts the process if it is given a server with the port 0.
  if (!(port >= 1 && port <= 0xffff)) throw new Error(`DNS server ${nameServer}: invalid port`);
  const servers = await lookup(name, { all: true });
  const resolver = new Resolver();
  resolver.setServers(servers.map(({ address }) => withPort(address, port)));
  const [v4, v6] = await Promise.allSettled([resolver.resolve4(host), resolver.resolve6(host)]);
  const found = [v4, v6].flatMap((answer) => (answer.status === "fulfilled" ? answer.value : []));
  if (found.length > 0) return found;
  throw v4.status === "rejected" ? v4.reason : new Error(`lookup ${host}: no such host`);
}

function withPort(text: string, port: number): string {
  if (isIP(text) === 6) return `[${text}]:${port}`;
  if (text.startsWith(":")) return `localhost${text}`;
  return text === "" || text.lastIndexOf(":") > text.lastIndexOf("]") ? text : `${text}:${port}`;
}

/** The address of the collector is a target of gRPC. Source: grpc/doc/naming.md, and grpc-go. */
import { isIP } from "node:net";
import {
  type ClientConnection,
  dial,
  type DialOptions,
  parseEndpoint,
} from "../../client/core/index.ts";
import { after } from "../../common/timers/index.ts";
import { lookUpAt, splitHostPort, systemLookUp } from "../../wire/sockets/index.ts";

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
  options: DialOptions & { readonly timeoutMs: number },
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
  const until = performance.now() + options.timeoutMs;
  const late = new AbortController();
  const timer = after(options.timeoutMs, () =>
    late.abort(new Error(`lookup ${host}: i/o timeout`)),
  );
  const ips = await askFor(host, nameServer, late.signal).finally(() => timer.stop());
  let failure: unknown;
  for (const [i, ip] of ips.entries()) {
    // Each address has its share of the time that is left.
    const timeoutMs = (until - performance.now()) / (ips.length - i);
    try {
      return await dial({ ...address, target: withPort(ip, port) }, { ...options, tls, timeoutMs });
    } catch (error) {
      failure = error;
    }
  }
  throw failure;
}

async function askFor(host: string, nameServer: string, signal: AbortSignal): Promise<string[]> {
  const { host: name = "", port = 0 } = splitHostPort(nameServer) ?? {};
  if (!(port >= 1 && port <= 0xffff)) throw new Error(`DNS server ${nameServer}: invalid port`);
  const servers = (await systemLookUp(name, signal)).map(({ address }) => ({
    host: address,
    port,
  }));
  return (await lookUpAt(servers)(host, signal)).map(({ address }) => address);
}

function withPort(text: string, port: number): string {
  if (isIP(text) === 6) return `[${text}]:${port}`;
  if (text.startsWith(":")) return `localhost${text}`;
  return text === "" || text.lastIndexOf(":") > text.lastIndexOf("]") ? text : `${text}:${port}`;
}

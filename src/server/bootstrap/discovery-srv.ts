import {
  ipv4First,
  joinHostPort,
  type LookUp,
  lookUpSrv,
  parseAddress,
  type SrvRecord,
  systemLookUp,
} from "../../wire/sockets/index.ts";
import type { BasicLogger } from "../../consensus/member/index.ts";
import type { Config } from "../config/index.ts";

export interface SrvOptions {
  readonly config: Config;
  readonly logger: BasicLogger;
  readonly lookUp?: LookUp;
  readonly lookUpSrv?: (name: string) => Promise<SrvRecord[]>;
}

/**
 * Reads the members from a domain's SRV records, those with TLS first, and returns them in the form
 * of `--initial-cluster`. The records hold no names: the record with this member's own address gets
 * its name, the others are numbered. Rejects without records (etcd: `GetDNSClusterNames`).
 */
export async function discoverBySrv(options: SrvOptions): Promise<string> {
  const { config, logger } = options;
  const { domain, name } = config.discoverySrv;
  const found: string[] = [];
  const failures: string[] = [];
  for (const [scheme, kind] of [
    ["https", "etcd-server-ssl"],
    ["http", "etcd-server"],
  ] as const) {
    const service = name === "" ? kind : `${kind}-${name}`;
    let error: string | undefined;
    try {
      found.push(...(await membersOf({ scheme, service }, options)));
    } catch (thrown) {
      error = (thrown as Error).message;
      failures.push(error);
    }
    logger.info(`get cluster for ${kind} SRV`, {
      "service-scheme": scheme,
      "service-name": service,
      "server-name": config.name,
      "discovery-srv": domain,
      "advertise-peer-urls": config.advertisePeerUrls,
      "found-cluster": [...found],
      ...(error !== undefined && { error }),
    });
  }
  if (failures.length > 0) {
    logger.warn("failed to resolve during SRV discovery", { error: failures.join("\n") });
  }
  if (found.length === 0) throw new Error(failures.join("\n"));
  for (const node of found) logger.info("got bootstrap from DNS for etcd-server", { node });
  return found.join(",");
}

/** `name=url` for each record of one service. */
async function membersOf(
  { scheme, service }: { readonly scheme: string; readonly service: string },
  { config, lookUp = systemLookUp, lookUpSrv: records = lookUpSrv }: SrvOptions,
): Promise<string[]> {
  const place = async (host: string, port: number) =>
    joinHostPort(ipv4First(await lookUp(host))[0]!.address, port);
  const own = new Map<string, string>();
  for (const url of config.advertisePeerUrls) {
    const address = parseAddress(url);
    if (address.kind === "tcp") own.set(await place(address.host, address.port), url);
  }
  try {
    let numbered = 0;
    const found: string[] = [];
    let problem: unknown;
    const listed = await records(`_${service}._tcp.${config.discoverySrv.domain}`);
    const places = await Promise.all(
      listed.map(({ host, port }) => place(host, port).catch((error) => void (problem = error))),
    );
    for (const [i, { host, port }] of listed.entries()) {
      const at = places[i];
      if (at === undefined) continue;
      const mine = own.get(at);
      const name = mine === undefined ? String(numbered++) : config.name;
      const url = `${scheme}://${joinHostPort(host, port)}`;
      if (mine === undefined || mine.startsWith(`${scheme}:`)) found.push(`${name}=${url}`);
      else {
        problem = new Error(
          `bootstrap at ${url} from DNS for ${service} has scheme mismatch with expected peer ${mine}`,
        );
      }
    }
    if (found.length === 0 && problem !== undefined) throw problem;
    return found;
  } catch (error) {
    const why = (error as Error).message;
    throw new Error(`error querying DNS SRV records for _${service} ${why}`, { cause: error });
  }
}

import { getServers, type SrvRecord as Found } from "node:dns";
import { resolveSrv } from "node:dns/promises";
import { readFileSync } from "node:fs";
import { hostname } from "node:os";
import { fullNames, type NameSearch, readNameSearch } from "./name-search.ts";

/** One address of a service. */
export interface SrvRecord {
  /** Without the dot at its end. */
  readonly host: string;
  readonly port: number;
}

/** Of the records with the lowest priority number, those with more weight are chosen more often. */
interface Rank {
  readonly priority: number;
  readonly weight: number;
}

/** A member as its clients find it in DNS. */
export interface ClientRecord extends Rank {
  readonly url: string;
}

/**
 * The members in the SRV records of a domain, those with TLS first. `name` is the suffix of the
 * service, or "". Rejects with etcd's text if there are no records at all.
 */
export async function lookUpClientRecords(domain: string, name: string): Promise<ClientRecord[]> {
  const lookUp = async (service: string, scheme: string): Promise<ClientRecord[]> => {
    const records = await lookUpSrv(`_${service}${name && `-${name}`}._tcp.${domain}`);
    return records.map(({ host, port, priority, weight }) => ({
      url: `${scheme}://${host}:${port}`,
      priority,
      weight,
    }));
  };
  const both = await Promise.allSettled([
    lookUp("etcd-client-ssl", "https"),
    lookUp("etcd-client", "http"),
  ]);
  if (both.every((found) => found.status === "rejected")) {
    const reasons = both.map((found) => (found as PromiseRejectedResult).reason.message);
    throw new Error(`dns lookup errors: ${reasons.join(" and ")}`);
  }
  return both.flatMap((found) => (found.status === "fulfilled" ? found.value : []));
}

/**
 * The SRV records of a name such as `_etcd-client._tcp.example.com`, the lowest priority number
 * first. Short names are completed by the system's search domains. Rejects with Go's error text.
 */
export async function lookUpSrv(
  name: string,
  ask: (name: string) => Promise<Found[]> = resolveSrv,
  search: NameSearch = systemSearch(),
): Promise<(SrvRecord & Rank)[]> {
  let problem: unknown;
  for (const full of fullNames(name, search)) {
    try {
      return places(await ask(full));
    } catch (error) {
      problem = error;
    }
  }
  const { code = "" } = problem as NodeJS.ErrnoException;
  const reason = REASONS[code] ?? "server misbehaving";
  throw new Error(`lookup ${name} on ${server()}: ${reason}`, { cause: problem });
}

function places(records: readonly Found[]): (SrvRecord & Rank)[] {
  return records
    .toSorted((a, b) => a.priority - b.priority || b.weight - a.weight)
    .map(({ name: host, port, priority, weight }) => ({
      host: host.replace(/\.$/, ""),
      port,
      priority,
      weight,
    }));
}

function systemSearch(): NameSearch {
  let text = "";
  try {
    text = readFileSync("/etc/resolv.conf", "utf8");
  } catch {
    // Not every system has one.
  }
  return readNameSearch(text, hostname());
}

const REASONS: Readonly<Record<string, string>> = {
  ENOTFOUND: "no such host",
  ENODATA: "no such host",
  ETIMEOUT: "i/o timeout",
};

function server(): string {
  const first = getServers()[0] ?? "127.0.0.1";
  return /:\d+$/.test(first) && !/^[^[].*:.*:/.test(first) ? first : `${first}:53`;
}

import { joinHostPort } from "../addresses.ts";
import { askDns } from "./ask.ts";
import { waitFor } from "./look-up.ts";
import { thisMachine } from "./machine.ts";
import type { ResolvConf } from "./resolv-conf.ts";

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
 * service, or "". Rejects with etcd's text if neither look-up, with TLS or without, finds a record.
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
export function lookUpSrv(name: string, conf?: ResolvConf): Promise<(SrvRecord & Rank)[]> {
  return waitFor(askForSrv(name, conf), name);
}

async function askForSrv(name: string, given?: ResolvConf): Promise<(SrvRecord & Rank)[]> {
  const conf = given ?? (await thisMachine()).resolvConf;
  const outcome = await askDns(name, "SRV", conf);
  if (typeof outcome === "string" || outcome.length === 0) {
    const { host, port } = conf.servers[0]!;
    const reason = typeof outcome === "string" ? REASONS[outcome] : "no such host";
    throw new Error(`lookup ${name} on ${joinHostPort(host, port)}: ${reason}`);
  }
  return outcome
    .toSorted((a, b) => a.priority - b.priority || b.weight - a.weight)
    .map(({ text: host, port, priority, weight }) => ({ host, port, priority, weight }));
}

const REASONS = { failed: "server misbehaving", silent: "i/o timeout" } as const;

/** A machine's DNS servers, search domains and options. Source: resolv.conf(5). */
import { isIP } from "node:net";
import type { HostPort } from "../addresses.ts";

export interface ResolvConf {
  readonly servers: readonly HostPort[];
  /** Domains that are added to short names. */
  readonly domains: readonly string[];
  /**
   * A name with at least this many dots is tried unchanged before the search domains are added. A
   * name with fewer dots is tried unchanged last.
   */
  readonly dots: number;
  /** How long one server has for one query. */
  readonly timeoutMs: number;
  /** How many times each server is tried for one query. */
  readonly attempts: number;
  /** The words of the `options` lines, such as `edns0`. */
  readonly options: readonly string[];
}

const SERVERS_MAX = 3;

/** The variables that change what the file says. */
type Variables = Readonly<Record<string, string | undefined>>;

/**
 * Parses the text of `resolv.conf`. `LOCALDOMAIN` and `RES_OPTIONS` in `env` override it. Without a
 * search domain, the domain of the machine's own name is used.
 */
export function readResolvConf(text: string, hostName: string, env: Variables = {}): ResolvConf {
  const { LOCALDOMAIN: search, RES_OPTIONS: more = "" } = env;
  const lines = [...text.split("\n"), search ? `search ${search}` : "", `options ${more}`];
  const hosts: string[] = [];
  const options: string[] = [];
  let domains: string[] = [];
  for (const line of lines) {
    const [word, ...values] = line.split(/[;#]/, 1)[0]!.trim().split(/\s+/);
    if (word === "nameserver" && isIP(values[0] ?? "") !== 0) hosts.push(values[0]!);
    else if (word === "domain" && values.length > 0) domains = values.slice(0, 1);
    else if (word === "search") domains = values.filter((value) => value !== ".");
    else if (word === "options") options.push(...values);
  }
  const number = (name: string, usual: number, [least, most]: [number, number]): number => {
    const given = options.findLast((option) => option.startsWith(`${name}:`))?.split(":")[1];
    if (given === undefined) return usual;
    return Math.max(least, Math.min(Number.parseInt(given, 10) || 0, most));
  };
  const own = hostName.slice(hostName.indexOf(".") + 1 || hostName.length);
  const servers = hosts.length > 0 ? hosts.slice(0, SERVERS_MAX) : ["127.0.0.1"];
  return {
    servers: servers.map((host) => ({ host, port: 53 })),
    domains: domains.length === 0 && own !== "" ? [own] : domains,
    dots: number("ndots", 1, [0, 15]),
    timeoutMs: number("timeout", 5, [1, 30]) * 1000,
    attempts: number("attempts", 2, [1, 5]),
    options,
  };
}

/** The names to ask DNS for, in this order. A name with a dot at its end stays as it is. */
export function fullNames(name: string, { domains, dots }: ResolvConf): string[] {
  if (name.endsWith(".")) return [name];
  const whole = `${name}.`;
  const longer = domains.map((domain) => whole + domain.replace(/\.?$/, "."));
  return name.split(".").length > dots ? [whole, ...longer] : [...longer, whole];
}

/**
 * The agent's DNS server: the healthy instances of a `CatalogView` as A, AAAA and SRV records. It
 * asks the cluster nothing. `zone.ts` says what each name means, `services.ts` and `hosts.ts` turn
 * instances into records, `named-host.ts` and `look-ups.ts` find the addresses of host names, and
 * `server.ts` joins the zone to `udp.ts` and `tcp.ts`. docs/reference/dns.md is the manual.
 */
export { domainProblem } from "./hosts.ts";
export { DNS_DEFAULTS, type DnsOptions, type DnsServer, startDns } from "./server.ts";

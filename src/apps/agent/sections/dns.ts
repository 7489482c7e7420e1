import type { Family } from "../../../common/observe/index.ts";
import {
  DNS_DEFAULTS,
  type DnsOptions,
  type DnsServer,
  domainProblem,
  startDns,
} from "../../dns-server/index.ts";
import { counter } from "../../shared/index.ts";
import type { Running, Section, AgentContext } from "../part.ts";
import type { Setting } from "../setting.ts";

/** Resolvers cache no record for much longer than a day, whatever its TTL. */
const TTL_SECONDS_MAX = 86_400;

/** `dns`: the name server. */
export const read: Section = (setting) => {
  const keys = setting.keys({ optional: ["listen", "domain", "ttl", "max-addresses"] });
  const options: DnsOptions = {
    listen: keys.listen?.oneOrMore().map((one) => one.hostPort()) ?? DNS_DEFAULTS.listen,
    domain: keys.domain?.checked(domainProblem) ?? DNS_DEFAULTS.domain,
    ttlSeconds: keys.ttl === undefined ? DNS_DEFAULTS.ttlSeconds : readTtlSeconds(keys.ttl),
    addressesMax: keys["max-addresses"]?.integer({ min: 1 }) ?? DNS_DEFAULTS.addressesMax,
  };
  return [{ name: "dns", settings: options, start: (agent) => start(options, agent) }];
};

function readTtlSeconds(setting: Setting): number {
  const seconds = setting.durationMs() / 1000;
  if (Number.isInteger(seconds) && seconds <= TTL_SECONDS_MAX) return seconds;
  return setting.fail("expected whole seconds, at most 24h");
}

async function start(options: DnsOptions, { cluster, logger }: AgentContext): Promise<Running> {
  const server = await startDns(options, await cluster.loadedCatalog(), logger);
  return { close: server.close, metrics: () => metricsOf(server) };
}

function metricsOf({ counts }: DnsServer): Family[] {
  const { responses, truncated, dropped } = counts;
  return [
    ...Object.entries(responses).map(([code, count]) =>
      counter("quord_agent_dns_responses_total", "DNS responses.", count, { code }),
    ),
    counter("quord_agent_dns_truncated_total", "DNS responses with the flag TC.", truncated),
    counter("quord_agent_dns_dropped_total", "DNS messages that got no response.", dropped),
  ];
}

import { type Family, type Logger, metricsPage } from "../../../common/observe/index.ts";
import type { MethodStats } from "../../../wire/grpc/index.ts";
import {
  type Client,
  Deadline,
  describeError,
  isStaleToken,
  kv,
  type StatusError,
} from "../../../client/core/index.ts";
import {
  Coalesced,
  findProfile,
  grpcFamilies,
  healthPage,
  processFamilies,
  PROFILES_FOLDER,
  readProcess,
} from "../../../server/monitoring/index.ts";
import {
  errorPage,
  type Page,
  type PageMaker,
  type Pages,
} from "../../../server/grpc-and-json/index.ts";
import type { GrpcProxy } from "../grpc-proxy.ts";

const HEALTH_MS = 1_000;
const METRICS_FIELDS = { "Content-Type": "text/plain; version=0.0.4" };

export interface ProxySources {
  readonly proxy: GrpcProxy;
  readonly client: Client;
  readonly stats: ReadonlyMap<string, MethodStats>;
  readonly logger: Logger;
  /** The text of a member's `/metrics`. Rejects if the member does not send it. */
  metricsOf(endpoint: string): Promise<string>;
}

/**
 * The proxy's HTTP pages: `/health` and `/metrics` for the cluster, and the same paths below
 * `/proxy/` for the proxy itself.
 */
export function proxyPages(
  sources: ProxySources,
  { hasProfiles }: { readonly hasProfiles: boolean },
): Pages {
  const shared = (work: (sources: ProxySources) => Promise<Page>): PageMaker => {
    const page = new Coalesced(() => work(sources));
    return { isGetOnly: false, make: () => page.ask() };
  };
  const health: PageMaker = {
    isGetOnly: true,
    make: async () => healthPage(await problemOf(sources.client), sources.logger),
  };
  const pages = new Map([
    ["/health", health],
    ["/proxy/health", health],
    ["/metrics", shared(memberMetrics)],
    ["/proxy/metrics", shared(ownMetrics)],
  ]);
  return {
    folders: hasProfiles ? [PROFILES_FOLDER] : [],
    find: (path) =>
      hasProfiles && path.startsWith(PROFILES_FOLDER) ? findProfile(path) : pages.get(path),
  };
}

/**
 * Tests the cluster with a read. A refusal for lack of a user counts as healthy, since it comes
 * from a member that has a leader.
 */
async function problemOf(client: Client): Promise<string | undefined> {
  const context = { deadline: Deadline.in(HEALTH_MS), requireLeader: true };
  return client.call(kv.range, { key: Buffer.from("a"), countOnly: true }, context).then(
    () => undefined,
    (error: StatusError) =>
      error.is("permissionDenied") || isStaleToken(error.message)
        ? undefined
        : `GET ERROR:${describeError(error, context.deadline)}`,
  );
}

/**
 * The metrics of the first endpoint that answers. The fixed order keeps counters from jumping
 * between members.
 */
async function memberMetrics({ client, metricsOf }: ProxySources): Promise<Page> {
  for (const endpoint of client.endpoints) {
    const body = await metricsOf(endpoint).catch(() => undefined);
    if (body !== undefined) return { status: 200, fields: METRICS_FIELDS, body };
  }
  return errorPage(500, "Internal server error");
}

async function ownMetrics({ proxy, stats }: ProxySources): Promise<Page> {
  const { keys, watches, monitor } = proxy;
  const rows: [name: string, type: Family["type"], value: number, help: string][] = [
    ["etcd_grpc_proxy_cache_hits_total", "gauge", keys.hits, "Ranges answered from the cache."],
    ["etcd_grpc_proxy_cache_keys_total", "gauge", keys.cache.size, "Ranges in the cache."],
    ["etcd_grpc_proxy_cache_misses_total", "gauge", keys.misses, "Serializable ranges forwarded."],
    [
      "etcd_grpc_proxy_events_coalescing_total",
      "counter",
      watches.eventsCoalesced,
      "Watch responses that members did not have to send.",
    ],
    [
      "etcd_grpc_proxy_watchers_coalescing_total",
      "gauge",
      watches.watchersCoalesced,
      "Watchers that cost the members no watch.",
    ],
    [
      "quord_grpc_proxy_has_leader",
      "gauge",
      Number(monitor.state === "serving"),
      "Whether the proxy reaches a member that has a leader.",
    ],
  ];
  const own = rows.map(
    ([name, type, value, help]): Family => ({ name, type, help, samples: () => [[{}, value]] }),
  );
  const usage = await readProcess();
  const used = new Map([...stats].filter(([, { started }]) => started > 0));
  const families = [...own, ...grpcFamilies({ stats: used }), ...processFamilies(() => usage)];
  return { status: 200, fields: METRICS_FIELDS, body: [...metricsPage(families)].join("") };
}

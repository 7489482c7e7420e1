import { metricsPage } from "../../../common/observe/index.ts";
import {
  errorPage,
  type Page,
  type PageMaker,
  type Pages,
  type RequestHead,
} from "../../../server/grpc-and-json/index.ts";
import {
  Coalesced,
  healthPage,
  processFamilies,
  readProcess,
} from "../../../server/monitoring/index.ts";
import type { AgentContext } from "../part.ts";
import { NOT_READY, targetsPage } from "./prometheus.ts";

const METRICS_FIELDS = { "Content-Type": "text/plain; version=0.0.4" };
const OTHER_HOST = errorPage(421, "http.hosts lacks this host; that guards against DNS rebinding");

/** The pages that the agent has beside the API of `/v1/`. None of them calls the cluster. */
export function agentPages(agent: AgentContext, allowsHost: (head: RequestHead) => boolean): Pages {
  const { logger } = agent;
  const catalog = agent.cluster.catalog();
  const usage = new Coalesced(readProcess);
  const metrics = async (): Promise<Page> => {
    const used = await usage.ask();
    const body = metricsPage([...agent.metrics(), ...processFamilies(() => used)]);
    return { status: 200, fields: METRICS_FIELDS, body };
  };
  const pages = new Map<string, PageMaker["make"]>([
    ["/health", async () => healthPage(agent.problems().join("; ") || undefined, logger)],
    ["/readyz", async () => healthPage(catalog.isReady ? undefined : NOT_READY, logger)],
    ["/metrics", metrics],
    [
      "/v1/prometheus",
      async (head) => (allowsHost(head) ? targetsPage(catalog, head.query) : OTHER_HOST),
    ],
  ]);
  return {
    folders: [],
    find: (path) => {
      const make = pages.get(path);
      return make && { isGetOnly: true, make };
    },
  };
}

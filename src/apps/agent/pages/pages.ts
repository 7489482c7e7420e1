import { metricsPage } from "../../../common/observe/index.ts";
import type { Page, PageMaker, Pages } from "../../../server/grpc-and-json/index.ts";
import {
  Coalesced,
  healthPage,
  processFamilies,
  readProcess,
} from "../../../server/monitoring/index.ts";
import type { AgentContext } from "../part.ts";
import { NOT_READY, targetsPage } from "./prometheus.ts";

const METRICS_FIELDS = { "Content-Type": "text/plain; version=0.0.4" };

/** The pages that the agent has beside the API of `/v1/`. None of them calls the cluster. */
export function agentPages(agent: AgentContext): Pages {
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
    ["/v1/prometheus", async (head) => targetsPage(catalog, head.query)],
  ]);
  return {
    folders: [],
    find: (path) => {
      const make = pages.get(path);
      return make && { isGetOnly: true, make };
    },
  };
}

import type { Logger } from "../../common/observe/index.ts";
import type { CallHandler } from "../../wire/grpc/index.ts";
import { GRPC_OVERHEAD_BYTES } from "../config/index.ts";
import { ClientPages, Metrics, MetricsPages, type Sources } from "../monitoring/index.ts";
import { Access, Gateway, type WebOptions } from "../grpc-and-json/index.ts";

export interface WebParts {
  /** Sources of the metrics; the pages add the counters that they keep themselves. */
  readonly sources: Omit<Sources, "probes" | "health">;
  readonly onCall: CallHandler;
  readonly logger: Logger;
  readonly onError: (error: unknown) => void;
}

/** Makes the pages for clients, and those for ports that serve only metrics. */
export function newWebs(parts: WebParts): { client: WebOptions; metrics: WebOptions } {
  const { sources, onCall, logger, onError } = parts;
  const { member, config, stats } = sources;
  const newMetrics = (tallies: Pick<Sources, "probes" | "health">) =>
    new Metrics({ ...sources, ...tallies });
  const common = new MetricsPages(member, logger, newMetrics);
  const gateway = config.hasGateway
    ? new Gateway({
        onCall,
        stats,
        messageBytesMax: config.requestBytesMax + GRPC_OVERHEAD_BYTES,
      })
    : undefined;
  const client: WebOptions = {
    pages: new ClientPages({ member, common, hasProfiles: config.hasPprof }),
    gateway,
    access: new Access(config),
    isAuthEnabled: () => member.state.auth.isEnabled,
    onError,
    onRefused: (host) =>
      logger.warn("rejecting HTTP request to prevent DNS rebinding attacks", { host }),
  };
  return { client, metrics: { pages: common, onError } };
}

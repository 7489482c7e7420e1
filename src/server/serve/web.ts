import type { Logger } from "../../common/observe/index.ts";
import type { CallHandler } from "../../wire/grpc/index.ts";
import { GRPC_OVERHEAD_BYTES } from "../config/index.ts";
import { ClientPages, Metrics, MetricsPages, type Sources } from "../monitoring/index.ts";
import { Gateway, type Mount, type WebOptions } from "../grpc-and-json/index.ts";
import { accessOf } from "./access.ts";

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
  const common = new MetricsPages(member, logger, newMetrics, sources.situation);
  const messageBytesMax = config.requestBytesMax + GRPC_OVERHEAD_BYTES;
  const bodyBytesMax = config.requestBytesMax;
  const isAuthEnabled = (): boolean => member.state.auth.isEnabled;
  const access = accessOf(config, isAuthEnabled);
  const loadHttpApi = async (): Promise<Mount["serve"]> => {
    const { httpApiOfMember } = await import("../http-api/index.ts");
    const onBug = (error: unknown) => logger.error("serving a request to /v1/ failed", { error });
    const { auth } = member.state;
    const lacksUser = (name: string) => auth.isEnabled && auth.users.get(name) === undefined;
    const api = httpApiOfMember({ onCall, stats, lacksUser, access, bodyBytesMax, onBug });
    return (exchange, body) => api.serve(exchange, body);
  };
  const client: WebOptions = {
    pages: new ClientPages({ member, common, hasProfiles: config.hasPprof }),
    gateway: config.hasGateway ? new Gateway({ onCall, stats, messageBytesMax }) : undefined,
    httpApi: config.hasHttpApi ? { bodyBytesMax, serve: lazily(loadHttpApi, onError) } : undefined,
    access,
    isClientPort: true,
    isAuthEnabled,
    onError,
    onRefused: (host) =>
      logger.warn("rejecting HTTP request to prevent DNS rebinding attacks", { host }),
  };
  return { client, metrics: { pages: common, access, onError } };
}

/** Loads a handler at its first request, so that a member that gets none never loads the code. */
function lazily(
  load: () => Promise<Mount["serve"]>,
  onError: (error: unknown) => void,
): Mount["serve"] {
  let serve: Mount["serve"] | undefined;
  let loading: Promise<unknown> | undefined;
  return (exchange, body) => {
    if (serve !== undefined) return serve(exchange, body);
    let isGone = false;
    exchange.onGone = () => (isGone = true);
    loading ??= load().then((loaded) => (serve = loaded));
    loading.then(() => isGone || serve!(exchange, body)).catch(onError);
  };
}

/** The key `healthy` of a file: a check of the program that reads the file. */
import type { HealthCheck, Unhealthy } from "../../programs/index.ts";
import type { Setting } from "../setting.ts";
import { attempt } from "./check.ts";
import { probeOf } from "./probes.ts";
import { type CheckSettings, readCheck } from "./read-check.ts";

const WITHIN_MS = 60_000;
/** The parts of a reason that a report may have. The rest can be output, or text of a response. */
const PUBLIC_PARTS = [
  /^(exit status \d+|timed out after [\w.]+|grpc\.health\.v1: \w+)/,
  /^GET \S+ (status \d{3})/,
  /^dial .+ (connection refused)$/,
];

export interface HealthySettings extends CheckSettings {
  readonly withinMs: number;
}

export function readHealthy(setting: Setting): HealthySettings {
  if (!setting.isMap) {
    setting.fail('expected a check, such as {http: ":8080/health"} or {command: [sh, -c, "…"]}');
  }
  const check = readCheck(setting, { host: "127.0.0.1" }, ["within"]);
  const withinMs = setting.entries().get("within")?.durationMs({ minMs: 1 }) ?? WITHIN_MS;
  if (withinMs <= (check.passes - 1) * check.intervalMs) {
    setting.fail("within is too short for so many passes: raise it, or lower interval or passes");
  }
  return { ...check, withinMs };
}

/** Throws if a file of TLS cannot be used. */
export function healthCheckOf(settings: HealthySettings): HealthCheck {
  const probe = probeOf(settings.target);
  const { withinMs, intervalMs, timeoutMs, failures, passes } = settings;
  const run = async (signal: AbortSignal): Promise<Unhealthy | undefined> => {
    const { health, reason } = await attempt(probe, timeoutMs, signal);
    return health === "passing" ? undefined : unhealthyOf(reason);
  };
  return { withinMs, intervalMs, failures, passes, run };
}

function unhealthyOf(reason: string): Unhealthy {
  const summary = PUBLIC_PARTS.map((part) => part.exec(reason)?.[1]).find(Boolean);
  return { summary: summary ?? "see the agent's log", details: reason };
}

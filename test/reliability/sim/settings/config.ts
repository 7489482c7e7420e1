import { type Config, makeConfig } from "../../../../src/server/config/config.ts";
import { parseFlags } from "../../../../src/server/config/flags.ts";
import type { Plan } from "../cluster/plan.ts";
import { RETENTION_MS } from "../features/auto-compaction.ts";
import { hasFeature } from "../features/plan.ts";

const TICK_MS = 50;
export const ELECTION_MS = 500;

/** The configuration of the member on the machine `name`. */
export function configOf(plan: Plan, name: string): Config {
  const urlOf = (machine: string) => `http://${machine}:2380`;
  const founders = Array.from({ length: plan.machines }, (_, i) => `m${i + 1}`);
  const cluster = founders.map((machine) => `${machine}=${urlOf(machine)}`);
  const { settings, spares, hasRoles, hasChurn } = plan;
  const flags = {
    name,
    "data-dir": "/data",
    "initial-cluster": cluster.join(","),
    "initial-advertise-peer-urls": urlOf(name),
    "heartbeat-interval": `${TICK_MS}`,
    "election-timeout": `${ELECTION_MS}`,
    "max-snapshots": "2",
    "max-learners": `${(hasRoles ? 1 + Math.max(1, spares) : 1) + (hasChurn ? 1 : 0)}`,
    "max-wals": "2",
    "watch-progress-notify-interval": "1s",
    ...(plan.hasAutoCompaction && { "auto-compaction-retention": `${RETENTION_MS}ms` }),
  };
  const given = Object.entries(flags).flatMap(([flag, value]) => [`--${flag}`, value]);
  const config = makeConfig(parseFlags(given, {}));
  return {
    ...config,
    ...settings,
    preVote: !hasFeature(plan, "noPreVote"),
    leaseCheckpointSeconds: 1,
    checksReconfiguration: !hasChurn,
    hasFairShares: plan.hasShares === true || plan.hasFullShare === true,
    features: {
      ...config.features,
      compactHashCheck: true,
      leaseCheckpoint: hasFeature(plan, "checkpoints"),
      leaseCheckpointPersist: hasFeature(plan, "checkpoints") && plan.seed % 2 === 0,
      initialCorruptCheck: settings.checksInitially,
      // A leader whose clock stood still while it was paused does not notice the pause.
      fastLeaseKeepAlive: !plan.faults.some(
        (fault) => fault.kind === "depose" || (fault.kind === "pause" && fault.clock === "stands"),
      ),
    },
    batchOperationsMax: settings.batchOperations,
  };
}

import { Prng } from "../../../../src/common/base/index.ts";
import { type Config, makeConfig } from "../../../../src/server/config/config.ts";
import type { GateName } from "../../../../src/server/config/features.ts";
import type { FlagName } from "../../../../src/server/config/flag-table.ts";
import { parseFlags } from "../../../../src/server/config/flags.ts";
import type { Plan } from "../cluster/plan.ts";
import { compactionFlags } from "../features/auto-compaction.ts";
import { hasFeature } from "../features/plan.ts";
import { quotaBytesOf, remedyOf } from "../features/quota.ts";

const TICK_MS = 50;
export const ELECTION_MS = 500;
/** A plan that keeps so many entries relies on members that catch up without a snapshot. */
const LONG_LOG_ENTRIES = 500;

export type Flags = Partial<Record<FlagName, string | number | boolean>>;

/** Gives the usual value. With the feature `mixedFlags`, each member draws one of all values. */
type Own = <T>(usual: T, ...others: T[]) => T;

/** The configuration of the member on the machine `name`. `undrawn.ts` lists what never varies. */
export function configOf(plan: Plan, name: string): Config {
  const random = new Prng((plan.seed * 16 + Number(name.slice(1))) ^ 0xf1a6);
  const own: Own = (...values) =>
    values[hasFeature(plan, "mixedFlags") ? random.below(values.length) : 0]!;
  const flags: Flags = {
    ...clusterFlags(plan, name),
    ...consensusFlags(plan, own),
    ...storageFlags(plan, own),
    ...(plan.hasAutoCompaction && compactionFlags(plan)),
    "feature-gates": assignments(gatesOf(plan, own)).join(","),
  };
  const given = assignments(flags).map((flag) => `--${flag}`);
  return { ...makeConfig(parseFlags(given, {})), ...scaledDown(plan, own) };
}

function assignments(values: object): string[] {
  return Object.entries(values).map(([name, value]) => `${name}=${value}`);
}

function clusterFlags({ machines, spares, hasRoles, hasChurn }: Plan, name: string): Flags {
  const urlOf = (machine: string): string => `http://${machine}:2380`;
  const founders = Array.from({ length: machines }, (_, i) => `m${i + 1}`);
  return {
    name,
    "data-dir": "/data",
    "initial-cluster": founders.map((machine) => `${machine}=${urlOf(machine)}`).join(","),
    "initial-advertise-peer-urls": urlOf(name),
    "max-learners": (hasRoles ? 1 + Math.max(1, spares) : 1) + (hasChurn ? 1 : 0),
    "strict-reconfig-check": !hasChurn,
  };
}

function consensusFlags(plan: Plan, own: Own): Flags {
  return {
    "heartbeat-interval": TICK_MS,
    "election-timeout": ELECTION_MS,
    "pre-vote": !hasFeature(plan, "noPreVote") || own(false, false, true),
    "initial-election-tick-advance": own(true, false),
    "snapshot-count": plan.settings.snapshotEntries,
    "snapshot-catchup-entries": plan.settings.snapshotCatchUpEntries,
    "downgrade-check-time": own("5s", "500ms"),
    "max-cluster-version": isOldCluster(plan) ? "3.5" : "",
  };
}

/** Only below version 3.6 does `LeaseCheckpointPersist` decide whether checkpoints are stored. */
function isOldCluster(plan: Plan): boolean {
  const hasOneLearner = !plan.hasRoles && !plan.hasChurn;
  return hasFeature(plan, "checkpoints") && hasOneLearner && plan.seed % 4 === 0;
}

function storageFlags(plan: Plan, own: Own): Flags {
  const { settings } = plan;
  return {
    "max-snapshots": own(2, 1, 0),
    "max-wals": own(2, 1, 5),
    "backend-batch-interval": `${own(settings.batchIntervalMs, 20, 100)}ms`,
    "backend-batch-limit": own(settings.batchOperations, 10_000),
    "compaction-batch-limit": own(settings.compactionBatch, 5, 1000),
    "compaction-sleep-interval": own("10ms", "1ms", "30ms"),
    "corrupt-check-time": `${settings.corruptCheckMs}ms`,
    "compact-hash-check-time": `${settings.compactHashCheckMs}ms`,
    "verify-interval": `${settings.verifyIntervalMs}ms`,
    "watch-progress-notify-interval": own("1s", "200ms"),
    "fair-shares": plan.hasShares === true || plan.hasFullShare === true,
    "quota-backend-bytes": hasFeature(plan, "quota")
      ? quotaBytesOf(plan) * own(1, 1.125)
      : own(0, -1),
    "auto-disarm-nospace": remedyOf(plan) === "disarm",
    "compact-on-low-space": remedyOf(plan) === "compact",
  };
}

function gatesOf(plan: Plan, own: Own): Partial<Record<GateName, boolean>> {
  // In an old cluster, a member without this gate would not clear the checkpoints that it forgot.
  const hasCheckpoints =
    hasFeature(plan, "checkpoints") && (isOldCluster(plan) || own(true, true, true, false));
  return {
    CompactHashCheck: own(true, false),
    FastLeaseKeepAlive: own(true, true, false),
    InitialCorruptCheck: plan.settings.checksInitially,
    LeaseCheckpoint: hasCheckpoints,
    LeaseCheckpointPersist: hasCheckpoints && own(plan.seed % 8 === 0, true, false),
    PriorityRequest: own(false, true),
  };
}

/**
 * Values that are smaller than any flag can make them, so that a short run reaches them.
 *
 * The two bounds on the log's bytes lie below the megabyte to which `LogSize` counts, so they count
 * as exceeded nearly always. The small scale then makes a snapshot record after each entry, and the
 * small bound drops at each record what is kept for the receiver of a snapshot. With both, the
 * receiver's own attempts to publish itself would keep it from ever catching up.
 */
function scaledDown({ seed, settings, checksProgress }: Plan, own: Own): Partial<Config> {
  const needsLog = settings.snapshotCatchUpEntries >= LONG_LOG_ENTRIES;
  const pageCacheBytes = own(settings.pageCacheBytes, 1024 * 1024);
  const memoryScale = needsLog ? 1 : own(1, 1 / 2048);
  // While more than the bound is written during each snapshot, its receiver never catches up.
  const mayDropHeld = !checksProgress && memoryScale === 1;
  return {
    leaseCheckpointSeconds: seed % 3 === 2 ? 2 : 1,
    pageCacheBytes,
    memoryScale,
    heldEntriesBytesMax: mayDropHeld ? own(Infinity, 16 * 1024) : Infinity,
  };
}

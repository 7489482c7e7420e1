import type { Part } from "./part.ts";
import { ROLLING } from "./rolling/part.ts";
import { AGES, LEASE_HOLDERS } from "./stored/of-accounts.ts";
import { BACKUP, BACKUP_OWNERS, RETENTION } from "./stored/of-backups.ts";
import {
  AGENT_CLUSTERS,
  AGENT_STATE,
  APPLIED,
  CACHE_FILE,
  LAST_LISTS,
  REGISTRATIONS,
} from "./stored/of-clients.ts";
import {
  CLAIM,
  DATA_DIR,
  LISTED_CLUSTER,
  PEER_FEATURES,
  REPLAYED_WAL,
  REPLICAS,
  SNAPSHOT,
} from "./stored/of-members.ts";
import {
  CHECKSUMS,
  DAMAGE,
  DIVERGED,
  INTERRUPTED_RESTORE,
  TAKEOVER,
} from "./stored/of-recovery.ts";
import { REPORTS, STAGES } from "./stored/of-rollouts.ts";
import { TARGETS } from "./stored/of-targets.ts";

export const PARTS: readonly Part[] = [
  // What was stored opens whole.
  DATA_DIR,
  REPLAYED_WAL,
  SNAPSHOT,
  LISTED_CLUSTER,
  CLAIM,
  REPLICAS,
  PEER_FEATURES,
  CHECKSUMS,
  DAMAGE,
  DIVERGED,
  TAKEOVER,
  INTERRUPTED_RESTORE,
  LEASE_HOLDERS,
  AGES,
  APPLIED,
  BACKUP,
  BACKUP_OWNERS,
  RETENTION,
  REGISTRATIONS,
  CACHE_FILE,
  AGENT_STATE,
  AGENT_CLUSTERS,
  LAST_LISTS,
  REPORTS,
  STAGES,
  TARGETS,
  // A cluster is upgraded and downgraded while it serves.
  ROLLING,
];

/** The parts of `--quick`, which has about a minute. */
export const QUICK_PARTS: readonly Part[] = PARTS.filter(({ name }) =>
  ["data-dir", "snapshot", "backup", "cache-file", "stages"].includes(name),
);

import { AGENT_FILES } from "./agent.ts";
import { CAPACITY } from "./capacity/part.ts";
import { CLIENT_PARTS } from "./client/client.ts";
import { COMMANDS } from "./commands.ts";
import { FLAGS } from "./flags.ts";
import type { Part } from "./part.ts";
import { GRPC } from "./requests/grpc.ts";
import { V1, V3 } from "./requests/http.ts";
import { ROLLING } from "./rolling/part.ts";
import { ROLLOUTS, STAGED_ROLLOUTS } from "./rollouts.ts";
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
import { REPORTS } from "./stored/of-rollouts.ts";
import { TEMPLATES } from "./templates/part.ts";

export const PARTS: readonly Part[] = [
  // Programs keep working.
  COMMANDS,
  FLAGS,
  GRPC,
  V3,
  V1,
  AGENT_FILES,
  ROLLOUTS,
  STAGED_ROLLOUTS,
  TEMPLATES,
  ...CLIENT_PARTS,
  CAPACITY,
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
  // A cluster is upgraded and downgraded while it serves.
  ROLLING,
];

/** The parts of `--quick`, which has about a minute. */
export const QUICK_PARTS: readonly Part[] = PARTS.filter(({ name }) =>
  ["templates", "commands", "grpc", "v1", "agent", "deno", "data-dir", "cache-file"].includes(name),
);

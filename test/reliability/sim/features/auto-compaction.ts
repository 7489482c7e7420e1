import { type Load, perform } from "../cluster/client.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { Dialer } from "../cluster/dialer.ts";
import { FASTEST, type Plan } from "../cluster/plan.ts";
import type { Flags } from "../settings/config.ts";
import { remedyOf } from "./quota.ts";

const RETENTION_MS = 3000;
const RETENTION_REVISIONS = 40;
/** After the last fault, a revision must be compacted within this time. */
const COMPACTED_MS = 30_000;
const LOOK_MS = 100;

const isByRevision = ({ seed }: Plan): boolean => seed % 2 === 1;

export function compactionFlags(plan: Plan): Flags {
  return isByRevision(plan)
    ? { "auto-compaction-mode": "revision", "auto-compaction-retention": RETENTION_REVISIONS }
    : { "auto-compaction-retention": `${RETENTION_MS}ms` };
}

/** Checks that the members compact by themselves, and keep what their retention asks for. */
export function watchRetention(cluster: Cluster, load: Load): Promise<void> {
  return isByRevision(cluster.plan) ? watchCount(cluster, load) : watchAges(cluster, load);
}

async function watchCount(cluster: Cluster, load: Load): Promise<void> {
  const { clock, agreement, plan } = cluster;
  for (let due = 0; !load.isOver || compactedIn(cluster) < due; await clock.sleep(LOOK_MS)) {
    const allowed = agreement.revision - RETENTION_REVISIONS;
    const compacted = compactedIn(cluster);
    if (!load.isOver) due = allowed;
    if (compacted > allowed && isRetained(plan, load, compacted))
      return cluster.violate(`revision ${compacted} of ${agreement.revision} is compacted`);
    if (clock.now > plan.ms + COMPACTED_MS)
      return cluster.violate(`no member compacts revision ${due}`);
  }
}

/**
 * Follows one revision after the other until the members compact it by themselves. It must outlast
 * the retention on the fastest clock, however the wall clocks jump.
 */
async function watchAges(cluster: Cluster, load: Load): Promise<void> {
  const { clock, machines, plan } = cluster;
  const dialer = new Dialer("retention", cluster);
  for (let count = 1; !load.isOver; count++) {
    const request = { kind: "put", key: "a/", value: `retention-${count}` } as const;
    const { name } = cluster.leader ?? machines[0]!;
    const { calledAt, answer } = (await perform(load, dialer, name, request)).operation;
    await clock.sleep(LOOK_MS);
    if (answer === undefined) continue;
    const { revision } = answer;
    while (compactedIn(cluster) < revision) {
      if (clock.now > plan.ms + COMPACTED_MS)
        return cluster.violate(`no member compacts revision ${revision}`);
      await clock.sleep(LOOK_MS);
    }
    const ageMs = Math.round(clock.now - calledAt);
    if (ageMs < RETENTION_MS / FASTEST && isRetained(plan, load, revision))
      cluster.violate(`revision ${revision} is compacted after ${ageMs} ms`);
  }
}

function compactedIn({ machines }: Cluster): number {
  const each = machines.map(({ host }) => host?.member?.state.store.compactedRevision ?? 0);
  return Math.max(0, ...each);
}

/** Some features ask for a compaction themselves, and a lack of space overrides the retention. */
function isRetained(plan: Plan, load: Load, revision: number): boolean {
  return revision > load.compacted && remedyOf(plan) !== "compact";
}

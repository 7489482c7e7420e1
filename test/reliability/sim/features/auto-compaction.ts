import { type Load, perform } from "../cluster/client.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { Dialer } from "../cluster/dialer.ts";
import { FASTEST } from "../cluster/plan.ts";

export const RETENTION_MS = 3000;
/** After the last fault, a revision must be compacted within this time. */
const COMPACTED_MS = 30_000;
const LOOK_MS = 100;

/**
 * Follows one revision after the other until the members compact it by themselves. It must outlast
 * the retention on the fastest clock, however the wall clocks jump.
 */
export async function watchRetention(cluster: Cluster, load: Load): Promise<void> {
  const { clock, machines, plan } = cluster;
  const dialer = new Dialer("retention", cluster);
  const isCompacted = (revision: number): boolean =>
    machines.some(({ host }) => (host?.member?.state.store.compactedRevision ?? 0) >= revision);
  for (let count = 1; !load.isOver; count++) {
    const request = { kind: "put", key: "a/", value: `retention-${count}` } as const;
    const { name } = cluster.leader ?? machines[0]!;
    const { calledAt, answer } = (await perform(load, dialer, name, request)).operation;
    await clock.sleep(LOOK_MS);
    if (answer === undefined) continue;
    const { revision } = answer;
    while (!isCompacted(revision)) {
      if (clock.now > plan.ms + COMPACTED_MS)
        return cluster.violate(`no member compacts revision ${revision}`);
      await clock.sleep(LOOK_MS);
    }
    const ageMs = Math.round(clock.now - calledAt);
    // The writer of a backlog asks for a compaction itself.
    if (ageMs < RETENTION_MS / FASTEST && revision > load.compacted)
      cluster.violate(`revision ${revision} is compacted after ${ageMs} ms`);
  }
}

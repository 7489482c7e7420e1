import type { Load } from "../cluster/client.ts";
import type { Cluster } from "../cluster/cluster.ts";
import type { Fault } from "../cluster/plan.ts";
import { LeaseProbe } from "./lease-probe.ts";

/** How long the woken leader hears nothing of its successor. It steps down later than that. */
const UNAWARE_MS = 200;

/**
 * Suspends the leader's machine for `ms`: its monotonic clock stands still, and its messages hang.
 * Its wall clock goes on, and jumps by `wallJumpMs` meanwhile. A client renews a short lease there
 * before and after, so the history shows whether the woken leader renews a lease that has ended.
 */
export async function suspendLeader(
  cluster: Cluster,
  load: Load,
  { ms, wallJumpMs }: Fault & { kind: "suspend" },
): Promise<void> {
  const { leader, clock, network } = cluster;
  if (leader === undefined || network.lags.size > 0) return;
  const probe = await LeaseProbe.grant(cluster, load, leader.name);
  await probe?.renew();
  if (probe === undefined || load.isOver) return;
  network.lags.set(leader.name, { leastMs: 0, until: clock.now + ms + UNAWARE_MS });
  leader.clock.freeze(ms, "stands");
  leader.wallOffset += wallJumpMs;
  await clock.sleep(ms);
  await probe.renewFor(UNAWARE_MS);
  network.lags.delete(leader.name);
}

import type { Load } from "../cluster/client.ts";
import type { Cluster } from "../cluster/cluster.ts";
import type { Fault } from "../cluster/plan.ts";
import { LeaseProbe, RENEW_MS } from "./lease-probe.ts";

type Refusal = Fault & { kind: "refuse" };

/** The delay grows in steps, none of which leaves a silence that a member would notice. */
const SLOW = { lagsMs: [150, 300, 450, 600, 750, 900], stepMs: 150 };

/**
 * For `ms`, the leader's port refuses the other members, who take it for dead and elect another at
 * once. Its own connections hang and seem open. A client renews a short lease at the old leader for
 * as long as that answers, so the history shows whether the new leader honours the last renewal.
 * With `isSlowFirst`, answers to its heartbeats are still on their way after that election.
 */
export async function refusePeers(cluster: Cluster, load: Load, fault: Refusal): Promise<void> {
  const { leader, network } = cluster;
  if (leader?.memberId === undefined || network.lags.size > 0) return;
  const { name, memberId } = leader;
  const probe = await LeaseProbe.grant(cluster, load, name);
  if (probe === undefined) return;

  const lag = async (leastMs: number, ms: number): Promise<void> => {
    network.lags.set(name, { leastMs, until: 0 });
    await probe.renewFor(ms);
    network.lags.delete(name);
  };
  for (const leastMs of fault.isSlowFirst ? SLOW.lagsMs : []) await lag(leastMs, SLOW.stepMs);
  // A message that arrives after the refusal would make its receiver follow again.
  await lag(fault.ms, RENEW_MS);
  if (load.isOver) return;
  for (const { life } of cluster.machines.filter((machine) => machine !== leader)) {
    if (life?.isReachable === true) life.arrive(() => life.inbox.reportGone(memberId));
  }
  await lag(fault.ms, fault.ms);
}

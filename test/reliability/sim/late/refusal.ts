import type { Request } from "../../../lib/history/index.ts";
import { type Load, perform } from "../cluster/client.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { Dialer } from "../cluster/dialer.ts";
import type { Fault } from "../cluster/plan.ts";

type Refusal = Fault & { kind: "refuse" };

/** The delay grows in steps, none of which leaves a silence that a member would notice. */
const SLOW = { lagsMs: [150, 300, 450, 600, 750, 900], stepMs: 150 };
const TIMEOUT_MS = 300;
const RENEW_MS = 50;
/** The ids of the clients' leases are lower. */
const FIRST_LEASE = 0x7000_0000;

/**
 * For `ms`, the leader's port refuses the other members, who take it for dead and elect another at
 * once. Its own connections hang and seem open. A client renews a short lease at the old leader for
 * as long as that answers, so the history shows whether the new leader honours the last renewal.
 * With `isSlowFirst`, answers to its heartbeats are still on their way after that election.
 */
export async function refusePeers(cluster: Cluster, load: Load, fault: Refusal): Promise<void> {
  const { leader, clock, network } = cluster;
  if (leader?.memberId === undefined || network.lags.size > 0) return;
  const { name, memberId } = leader;
  const dialer = new Dialer("probe", cluster);
  const succeeds = async (request: Request): Promise<boolean> =>
    !load.isOver && (await perform(load, dialer, name, request, TIMEOUT_MS)).refusal === undefined;
  const lease = (FIRST_LEASE + load.operations.length).toString(16);
  if (!(await succeeds({ kind: "grant", lease, ttlSeconds: 1 }))) return;
  await succeeds({ kind: "put", key: `l/${lease}/0`, value: `probe-${lease}`, lease });

  const lag = async (leastMs: number, ms: number): Promise<void> => {
    network.lags.set(name, { leastMs, until: 0 });
    for (const until = clock.now + ms; clock.now < until && !load.isOver; ) {
      void renewAlone(load, dialer, { machine: name, lease });
      await clock.sleep(RENEW_MS);
    }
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

/** Without the unknown leases before it, for which the leader would ask a quorum. */
function renewAlone(
  load: Load,
  dialer: Dialer,
  { machine, lease }: { readonly machine: string; readonly lease: string },
): Promise<unknown> {
  const { unknownLeases } = load;
  load.unknownLeases = [];
  const renewal = perform(load, dialer, machine, { kind: "renew", lease }, TIMEOUT_MS);
  load.unknownLeases = unknownLeases;
  return renewal;
}

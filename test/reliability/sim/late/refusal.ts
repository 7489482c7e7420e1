import type { Request } from "../../../lib/history/index.ts";
import { type Load, perform } from "../cluster/client.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { Dialer } from "../cluster/dialer.ts";

const TIMEOUT_MS = 300;
const RENEW_MS = 20;
/** The ids of the clients' leases are lower. */
const FIRST_LEASE = 0x7000_0000;

/**
 * For `ms`, the leader's port refuses the other members, who take it for dead and elect another at
 * once. Its own connections hang and seem open. A client renews a short lease at the old leader for
 * as long as that answers, so the history shows whether the new leader honours the last renewal.
 */
export async function refusePeers(cluster: Cluster, load: Load, ms: number): Promise<void> {
  const { leader, clock, network } = cluster;
  if (leader?.memberId === undefined) return;
  const { name, memberId } = leader;
  const dialer = new Dialer("probe", cluster);
  const succeeds = async (request: Request): Promise<boolean> =>
    !load.isOver && (await perform(load, dialer, name, request, TIMEOUT_MS)).refusal === undefined;
  const until = clock.now + ms;
  const lease = (FIRST_LEASE + load.operations.length).toString(16);
  if (!(await succeeds({ kind: "grant", lease, ttlSeconds: 1 }))) return;
  await succeeds({ kind: "put", key: `l/${lease}/0`, value: `probe-${lease}`, lease });
  if (load.isOver) return;
  network.lags.set(name, { leastMs: 0, until });
  for (const { life } of cluster.machines.filter((machine) => machine !== leader)) {
    if (life?.isReachable === true) life.arrive(() => life.inbox.reportGone(memberId));
  }
  while (clock.now < until && (await succeeds({ kind: "renew", lease }))) {
    await clock.sleep(RENEW_MS);
  }
}

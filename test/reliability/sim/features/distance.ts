import { Prng } from "../../../../src/common/base/index.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { ELECTION_MS } from "../settings/config.ts";

/** The longest round trip that the guide to production allows, and one at which elections overlap. */
const ROUND_TRIP_MS = { advised: ELECTION_MS / 10, excessive: ELECTION_MS / 3 };

/**
 * Puts the machines at unequal distances. Clients stay close to all of them, so a client can bring
 * the news of a write to a member sooner than the leader does. Calls have to finish in time only
 * at the advised distances.
 */
export function spreadMachines({ plan, machines, network, say }: Cluster): void {
  const random = new Prng(plan.seed ^ 0xd157);
  const isAdvised = plan.checksProgress || random.oneIn(2);
  // A round trip covers the distance of each of its two ends twice.
  const farMs = (isAdvised ? ROUND_TRIP_MS.advised : ROUND_TRIP_MS.excessive) / 4;
  for (const { name } of machines) {
    const ms = Math.floor([0, farMs / 2, farMs, farMs][random.below(4)]!);
    network.distancesMs.set(name, ms);
    say("***", `${name} is ${ms} ms away`);
  }
}

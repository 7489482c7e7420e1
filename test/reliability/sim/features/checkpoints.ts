import { Prng } from "../../../../src/common/base/index.ts";
import type { Checkpoint, Lessor } from "../../../../src/state/lease/index.ts";
import { type Load, perform } from "../cluster/client.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { Dialer } from "../cluster/dialer.ts";
import type { Operator } from "../cluster/operator.ts";

const FIRST_LEASE = 0xc00000;
const TTL_SECONDS = 4;
const PAUSE_MS = 400;
/** A renewal, or a move of the lead, follows the proposal of a checkpoint within this time. */
const RACE_MS = 4;
/** Each election gives the leases more time, so with many of them none would expire. */
const MOVES_APART_MS = 4000;

/**
 * Renews leases just when their checkpoints are on the way to a quorum, which random renewals
 * seldom do, and sometimes moves the lead at the same time. Each lease has a key and is renewed
 * only once, so the history shows whether it lasts as long as that renewal has promised.
 */
export async function raceCheckpoints(
  cluster: Cluster,
  load: Load,
  operator: Operator,
): Promise<void> {
  const { clock, machines, plan } = cluster;
  const random = new Prng(plan.seed ^ 0xc4ec);
  const dialer = new Dialer("checkpoints", cluster);
  const unrenewed = new Set<string>();
  const observed = new WeakSet<Lessor>();
  // `Progress` allows no election that its plan does not have.
  let mayMoveAt = plan.checksProgress ? Infinity : 0;

  const race = (leader: string, { ID }: Checkpoint): void => {
    const lease = ID.toString(16);
    if (load.isOver || random.oneIn(2) || !unrenewed.delete(lease)) return;
    const renew = (): void => void perform(load, dialer, leader, { kind: "renew", lease });
    clock.after(random.below(RACE_MS), renew);
    const others = cluster.members.filter(({ name }) => name !== leader);
    if (clock.now < mayMoveAt || others.length === 0) return;
    mayMoveAt = clock.now + MOVES_APART_MS;
    clock.after(random.below(RACE_MS), () => operator.move(others[random.below(others.length)]!));
  };

  for (let id = FIRST_LEASE; !load.isOver; id++) {
    const { name, host } = cluster.leader ?? machines[0]!;
    const lessor = host?.member?.state.lessor;
    if (lessor !== undefined && !observed.has(lessor)) {
      observed.add(lessor);
      onCheckpoint(lessor, (checkpoint) => race(name, checkpoint));
    }
    const lease = id.toString(16);
    unrenewed.add(lease);
    await perform(load, dialer, name, { kind: "grant", lease, ttlSeconds: TTL_SECONDS });
    await perform(load, dialer, name, { kind: "put", key: `l/${lease}`, value: lease, lease });
    await clock.sleep(PAUSE_MS);
  }
}

function onCheckpoint(lessor: Lessor, listener: (checkpoint: Checkpoint) => void): void {
  const take = lessor.takeCheckpoints.bind(lessor);
  lessor.takeCheckpoints = (now, max) => {
    const due = take(now, max);
    for (const checkpoint of due) listener(checkpoint);
    return due;
  };
}

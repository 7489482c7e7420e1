import { RETRY_MS } from "../../../../src/consensus/member/storage/sent-snapshots.ts";
import { HEALTH_MS } from "../../../../src/state/cluster/index.ts";
import type { Clock } from "../cluster/clock.ts";
import { JOINED_MS } from "../roles/plan.ts";
import type { Health } from "./health.ts";

/** The founders have elected their first leader by then. */
export const BEGIN_MS = 2000;
/** What an undisturbed replica has for its snapshot and its start, once the cluster accepts it. */
const ATTEMPT_MS = BEGIN_MS + JOINED_MS - HEALTH_MS;
const LOOK_MS = 50;

export interface JoiningWorld {
  readonly clock: Clock;
  readonly health: Health;
  violate(what: string): void;
}

/**
 * Resolves when the replica first serves, or reports that it is overdue. A leader that defragments
 * cancels or withholds the replica's snapshot, so the replica then gets the leader's pause and one
 * more attempt. If a fault begins meanwhile, the replica has until the recovery from it.
 */
export async function awaitReplica(
  world: JoiningWorld,
  replica: { readonly name: string; readonly host: object | undefined },
): Promise<void> {
  const { clock, health } = world;
  while (replica.host === undefined) {
    const retriedAt = health.leaderDefragmentedAt + RETRY_MS.longest;
    const dueAt = Math.max(HEALTH_MS, retriedAt) + ATTEMPT_MS;
    if (clock.now >= dueAt && health.during(clock.now, clock.now).length === 0) {
      return world.violate(`the replica ${replica.name} has not begun to serve`);
    }
    await clock.sleep(LOOK_MS);
  }
}

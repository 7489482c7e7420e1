/** A service as operators see it, in quordctl and in the console. */
import type { Health, Instance } from "./instance.ts";
import type { Listing } from "./table.ts";

/** "absent" is a drained address at which nothing is registered. */
export type State = Health | "absent";
export const STATES: readonly State[] = ["passing", "failing", "drained", "absent"];

export interface Row extends Omit<Instance, "health"> {
  readonly health: State;
  /** When the drain began, in RFC 3339; undefined if the address is not drained. */
  readonly drainedSince: string | undefined;
  /** See `ListedDrain`. Undefined if the address is not drained, or has no instance. */
  readonly isRegisteredAgain?: boolean | undefined;
}

/** Returns a row for each instance, and then one for each drained address that has no instance. */
export function rowsOf({ instances, drains }: Listing): Row[] {
  const unmatched = new Map(drains.map((drain) => [drain.address, drain]));
  const rows = instances.map((instance): Row => {
    const drain = unmatched.get(instance.address);
    unmatched.delete(instance.address);
    return { ...instance, drainedSince: drain?.since, isRegisteredAgain: drain?.isRegisteredAgain };
  });
  for (const { service, address, reason, since: drainedSince } of unmatched.values())
    rows.push({ service, address, tags: [], metadata: {}, health: "absent", reason, drainedSince });
  return rows;
}

export function countStates(rows: Iterable<Row>): Record<State, number> {
  const counts = { passing: 0, failing: 0, drained: 0, absent: 0 };
  for (const { health } of rows) counts[health]++;
  return counts;
}

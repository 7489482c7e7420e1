import type { Fault } from "../cluster/plan.ts";

/** After a fault, its machine has this time to start and to catch up. */
export const RECOVERY_MS = 4000;

/** A fault as it happened. */
export interface Incident {
  readonly fault: Fault;
  /** The machine that it hit; undefined if it hit all. */
  readonly machine: string | undefined;
  readonly from: number;
  /** Infinite while the end is not known. */
  until: number;
}

/** Which machines were healthy at which times, by the faults that the simulation has caused. */
export class Health {
  /** When a leader last began to defragment. That is no fault, but it delays a replica's snapshot. */
  leaderDefragmentedAt = -Infinity;
  readonly #incidents: Incident[] = [];

  add(incident: Incident): void {
    this.#incidents.push(incident);
  }

  /** The incidents that lasted into this span of time, with the recovery from them. */
  during(from: number, to: number): Incident[] {
    return this.#incidents.filter((each) => each.from <= to && each.until + RECOVERY_MS >= from);
  }

  /**
   * A member with a slow log counts as healthy, because its clients must not notice. That ends when
   * the leader changes, since the member must then store the new leader's first entry (`hangs.md`).
   * That wait has no bound in syncs: other writes may come first, and then one snapshot or several.
   */
  isHealthy(name: string, from: number, to: number): boolean {
    const harms = (incident: Incident): boolean => {
      const { fault, machine = name } = incident;
      if (fault.kind === "move" || machine !== name) return false;
      return fault.kind !== "slowLog" || this.#hasMove(incident.from, Math.min(incident.until, to));
    };
    return !this.during(from, to).some(harms);
  }

  #hasMove(from: number, to: number): boolean {
    return this.#incidents.some(
      (each) => each.fault.kind === "move" && from <= each.from && each.from <= to,
    );
  }
}

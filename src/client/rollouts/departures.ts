import type { MachineRow } from "./rows.ts";

/** What a reading lacks, because reports have ended before they were current. */
export interface Departed {
  /** The last failures of the machines that no longer report. Each keeps the rollout incomplete. */
  readonly failed: readonly MachineRow[];
  /** One text for each machine that was only behind. Such a machine may leave. */
  readonly warnings: readonly string[];
}

/**
 * Remembers the machines that were not current. A bad file can end its program and the reporter
 * with it, so the end of a failed report is no success. The memory lasts for one command.
 */
export class Departures {
  /** The failed rows by machine name, since a restarted reporter has a new lease. */
  readonly #failed = new Map<string, readonly MachineRow[]>();
  /** The names of the machines that were behind when they were last listed, by their leases. */
  readonly #behind = new Map<string, string>();

  /** Takes each reading in turn. `silent` has the leases that have given no sign of life. */
  note(rows: readonly MachineRow[], silent: ReadonlySet<string>): Departed {
    const byMachine = Map.groupBy(rows, ({ machine }) => machine);
    for (const [machine, own] of byMachine) {
      const failed = own.filter(({ state }) => state === "failed");
      const isCurrent = own.every(({ state, lease }) => state === "current" && !silent.has(lease));
      if (failed.length > 0) this.#failed.set(machine, failed.map(asGone));
      else if (isCurrent) this.#failed.delete(machine);
    }
    for (const { lease } of rows) this.#behind.delete(lease);
    const left = [...this.#behind.values()].filter((machine) => !this.#failed.has(machine));
    for (const { lease, machine, state } of rows) {
      if (state === "behind" || state === "staged") this.#behind.set(lease, machine);
    }
    return {
      failed: [...this.#failed].flatMap(([machine, own]) => (byMachine.has(machine) ? [] : own)),
      warnings: left.map((machine) => `${machine} was not current, and no longer reports`),
    };
  }
}

function asGone(row: MachineRow): MachineRow {
  return { ...row, reason: `${row.reason}; no longer reports` };
}

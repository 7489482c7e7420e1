/** Inputs for the tests of the pure steps. */
import type { MachineRow, Stage } from "../rollouts/index.ts";
import type { Reading } from "./fleet.ts";

export const STAGE: Stage = {
  id: "s1",
  base: 7,
  sha256: "",
  openedAt: 0,
  batches: [],
  returned: [],
  skipped: [],
  pace: { batch: "25%", holdMs: 1000, waitMs: 3000 },
  owner: "o1",
};

/** The rest of a row that answers `STAGE`. */
export const STAGED = { state: "staged", assignment: { stage: "s1", kind: "staged" } } as const;
export const FAILED = { ...STAGED, state: "failed", reason: "check" } as const;

type Rows = Readonly<Record<string, Partial<MachineRow> | Partial<MachineRow>[]>>;

/** By default a machine has one current file that takes stages, and its name as its lease. */
export function readingOf(rows: Rows, more: Partial<Reading> = {}): Reading {
  const machines = new Map<string, MachineRow[]>();
  for (const [machine, own] of Object.entries(rows)) {
    const usual = { machine, lease: machine, name: "f", state: "current", reason: "" } as const;
    machines.set(
      machine,
      [own].flat().map((row) => Object.assign({ takesStages: true }, usual, row)),
    );
  }
  return { machines, alive: new Set(), silent: new Set(), unstaged: [], stepMs: 1000, ...more };
}

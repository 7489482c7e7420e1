/** A batch must get the staged file within the wait, and then keep it for the whole hold. */
import type { Stage } from "../rollouts/index.ts";
import type { Reading } from "./fleet.ts";
import type { Problem } from "./outcome.ts";
import { verdictOf } from "./verdicts.ts";

/** How far one batch has come. */
export interface Hold {
  /** For how long, in all, a machine of the batch was pending. */
  readonly waitedMs: number;
  /** For how long none has been pending. It is undefined while one is, as after a restart. */
  readonly heldMs: number | undefined;
  readonly pending: readonly Problem[];
  /** Any of these ends the way forward. */
  readonly failures: readonly Problem[];
}

export const NEW_HOLD: Hold = { waitedMs: 0, heldMs: undefined, pending: [], failures: [] };

/** The machines that the stage names and that count, in the order in which they got the file. */
export function namedBy({ batches, skipped }: Stage): string[] {
  return batches.flat().filter((machine) => !skipped.includes(machine));
}

/** Adds a reading. A machine of an earlier batch may leave or restart, but must not fail. */
export function advance(
  before: Hold,
  reading: Reading,
  stage: Stage,
  batch: readonly string[],
): Hold {
  const assignment = { stage: stage.id, kind: "staged" } as const;
  const { gone, pending } = verdictOf(reading, batch, assignment);
  const failures = [...verdictOf(reading, namedBy(stage), assignment).failed, ...gone];
  if (pending.length === 0) {
    const heldMs = before.heldMs === undefined ? 0 : before.heldMs + reading.stepMs;
    return { waitedMs: before.waitedMs, heldMs, pending, failures };
  }
  const waitedMs = before.waitedMs + reading.stepMs;
  if (failures.length === 0 && waitedMs > stage.pace.waitMs) failures.push(...pending.map(asLate));
  return { waitedMs, heldMs: undefined, pending, failures };
}

function asLate({ machine, reason }: Problem): Problem {
  return { machine, reason: `timed out: ${reason}` };
}

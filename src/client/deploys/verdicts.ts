/** What a reading of the reports means for a deployment. */
import { type Assignment, type MachineRow, SILENT } from "../rollouts/index.ts";
import type { Reading } from "./fleet.ts";
import type { Problem } from "./outcome.ts";

export const GONE = "no longer reports";

/** The machines that have not done what they were asked to. */
export interface Verdict {
  readonly failed: readonly Problem[];
  readonly gone: readonly Problem[];
  readonly pending: readonly Problem[];
}

/**
 * A failure counts only if its report names the assignment. Any other failure is an older one, such
 * as that of the file which this deployment repairs.
 */
export function verdictOf(
  { machines }: Reading,
  asked: readonly string[],
  { stage, kind }: Assignment,
): Verdict {
  const isAnswer = ({ assignment }: MachineRow): boolean =>
    assignment?.stage === stage && assignment.kind === kind;
  const wanted = kind === "staged" ? "staged" : "current";
  const [failed, gone, pending]: [Problem[], Problem[], Problem[]] = [[], [], []];
  for (const machine of asked) {
    const rows = machines.get(machine);
    const failure = rows?.find((row) => isAnswer(row) && row.state === "failed");
    const late = rows?.find((row) => !isAnswer(row) || row.state !== wanted);
    if (rows === undefined) gone.push({ machine, reason: GONE });
    else if (failure !== undefined) failed.push({ machine, reason: failure.reason });
    else if (late !== undefined) pending.push({ machine, reason: pendingReason(late, kind) });
  }
  return { failed, gone, pending };
}

function pendingReason({ state, reason }: MachineRow, kind: Assignment["kind"]): string {
  const what = `has not confirmed the ${kind === "staged" ? "staged" : "key's"} file`;
  return state === "failed" ? `${what}, and last reported: ${reason}` : what;
}

/** `absent` are the machines that are surely not there, and `unknown` those without a sign yet. */
export function presenceOf(
  { machines, alive, silent }: Reading,
  asked: readonly string[],
): { readonly absent: readonly Problem[]; readonly unknown: readonly Problem[] } {
  const [absent, unknown]: [Problem[], Problem[]] = [[], []];
  for (const machine of asked) {
    const leases = machines.get(machine)?.map(({ lease }) => lease);
    if (leases === undefined) absent.push({ machine, reason: GONE });
    else if (leases.some((id) => alive.has(id))) continue;
    else
      (leases.every((id) => silent.has(id)) ? absent : unknown).push({ machine, reason: SILENT });
  }
  return { absent, unknown };
}

/** Since when a machine has its state. A machine's clock may be wrong, so the cluster's limits it. */
import type { MachineRow } from "../../../../client/rollouts/index.ts";

/** Clocks that differ by less than this count as right. */
const SLACK_MS = 5000;

/** In milliseconds since 1970. etcd knows no times, and quord none of compacted revisions. */
export interface Times {
  readonly nowMs: number;
  /** When the cluster stored the row's report. */
  readonly reportMs?: number | undefined;
  /** When the key whose page is open last changed. */
  readonly keyMs?: number | undefined;
  /** The time of the row's `awaitedRevision`. */
  readonly awaitedMs?: number | undefined;
}

/**
 * A state begins before its report is stored. `current` and `staged` also begin after the key's
 * last change. If the machine names another time, the time of the report takes its place.
 */
export function sinceOf(
  { state, since }: Pick<MachineRow, "state" | "since">,
  { nowMs, reportMs, keyMs = 0, awaitedMs }: Times,
): number | undefined {
  if (since === undefined) return undefined;
  if (state === "behind") return awaitedMs;
  const [earliest, latest] = [state === "failed" ? 0 : keyMs, reportMs ?? nowMs];
  return since >= earliest - SLACK_MS && since <= latest + SLACK_MS ? since : reportMs;
}

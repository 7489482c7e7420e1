/** What the times of acknowledged writes show. They are in milliseconds, and in ascending order. */
import { until } from "../until.ts";

/** The limit only turns a hang into a failure. */
const WAIT_MS_MAX = 300_000;

/** Waits until `count` more times have been added. */
export function awaitMoreWrites(acknowledgedAt: readonly number[], count = 20): Promise<void> {
  const enough = acknowledgedAt.length + count;
  return until(() => acknowledgedAt.length >= enough, WAIT_MS_MAX);
}

export function longestPauseMs(acknowledgedAt: readonly number[]): number {
  const pauses = acknowledgedAt.slice(1).map((at, i) => at - acknowledgedAt[i]!);
  return pauses.reduce((longest, pause) => Math.max(longest, pause), 0);
}

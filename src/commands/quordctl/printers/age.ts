import type { api } from "../../../wire/proto/index.ts";

/**
 * If the lower and the upper bound of an age differ by at most this share of the lower one, a
 * single approximate age is shown instead of both.
 */
const CLOSE_SHARE = 0.1;

/** The age of a revision, shown no more precisely than the member's `spans` allow. */
export function ageText(revision: number, spans: readonly api.RevisionSpan[]): string {
  const span = spans.find(({ lastRevision }) => lastRevision >= revision);
  if (span === undefined) return "age unknown";
  const { minAgeMs, maxAgeMs } = span;
  const [least, most] = [minAgeMs, maxAgeMs].map(readableTime);
  if (maxAgeMs === 0) return minAgeMs < 1000 ? "age unknown" : `older than ${least}`;
  const doubtMs = maxAgeMs - minAgeMs;
  if (doubtMs < 1000 || least === most) return `${least} old`;
  if (doubtMs > minAgeMs * CLOSE_SHARE) return `${least} to ${most} old`;
  return `about ${readableTime(minAgeMs + doubtMs / 2)} old`;
}

/**
 * A duration, rounded down to its largest unit and the next smaller one: `45s`, `3m20s`, `5h`,
 * `2d7h`.
 */
export function readableTime(ms: number): string {
  const seconds = Math.floor(ms / 1000);
  const counts = [seconds / 86_400, (seconds / 3600) % 24, (seconds / 60) % 60, seconds % 60];
  const parts = counts.map((count, unit) => (count < 1 ? "" : Math.floor(count) + "dhms"[unit]!));
  const first = parts.findIndex((part) => part !== "");
  return first < 0 ? "0s" : parts.slice(first, first + 2).join("");
}

/** Turns the members' counters into the points of charts. */
import type { Histogram, MemberMetrics } from "../../../console/api/cluster-types.ts";

/** Older samples are dropped. */
export const WINDOW_MS = 5 * 60_000;
const SAMPLES_MAX = 200;
/** No line is drawn between samples that are further apart, as when the tab was hidden. */
const PAUSE_MS = 20_000;

export interface Sample {
  readonly timeMs: number;
  readonly members: readonly { readonly id: string; readonly metrics: MemberMetrics | undefined }[];
}

/** A value for the time between two samples. */
export interface Point {
  readonly sinceMs: number;
  readonly timeMs: number;
  /** Undefined where the line has a gap. */
  readonly value: number | undefined;
}

/** Computes a chart's value from two samples of a member that has not restarted between them. */
export type Measure = (
  now: MemberMetrics,
  before: MemberMetrics,
  seconds: number,
) => number | undefined;

export function withSample(samples: readonly Sample[], { timeMs, members }: Sample): Sample[] {
  // A clock that was set back leaves samples in the future.
  const kept = samples.filter((each) => each.timeMs < timeMs && timeMs - each.timeMs <= WINDOW_MS);
  return [...kept.slice(1 - SAMPLES_MAX), { timeMs, members }];
}

export function pointsOf(samples: readonly Sample[], id: string, measure: Measure): Point[] {
  const metricsOf = ({ members }: Sample) => members.find((member) => member.id === id)?.metrics;
  return samples.slice(1).map((sample, at) => {
    const [now, before] = [metricsOf(sample), metricsOf(samples[at]!)];
    const elapsedMs = sample.timeMs - samples[at]!.timeMs;
    // A restart sets the counters back.
    const isOneRun =
      now && before && now.startedAtMs === before.startedAtMs && elapsedMs < PAUSE_MS;
    const value = isOneRun ? measure(now, before, elapsedMs / 1000) : undefined;
    const times = { sinceMs: samples[at]!.timeMs, timeMs: sample.timeMs };
    return Object.assign(times, { value: value !== undefined && value >= 0 ? value : undefined });
  });
}

/**
 * The quantile `share` of the observations between two histograms, in seconds; undefined without
 * any. Within a bucket they are taken as evenly spread, as in Prometheus's `histogram_quantile`.
 */
export function quantile(now: Histogram, before: Histogram, share: number): number | undefined {
  const rank = (now.total - before.total) * share;
  if (rank <= 0) return undefined;
  const counts = now.counts.map((count, at) => count - (before.counts[at] ?? 0));
  const at = counts.findIndex((count) => count >= rank);
  if (at < 0) return now.bounds.at(-1);
  const [low, below] = [now.bounds[at - 1] ?? 0, counts[at - 1] ?? 0];
  return low + ((now.bounds[at]! - low) * (rank - below)) / (counts[at]! - below);
}

/** The least of 1, 2, 5, 10, 20 and so on, in any order of magnitude, that is not below `value`. */
export function roundUp(value: number): number {
  const unit = 10 ** Math.floor(Math.log10(value));
  return unit * ([1, 2, 5].find((factor) => unit * factor >= value) ?? 10);
}

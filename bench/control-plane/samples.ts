/** Arithmetic on the samples of Prometheus' metrics. */

/** The value of each series, by its name and labels as the page writes them. */
export type Samples = ReadonlyMap<string, number>;

/** How much each counter has grown. The readings must be of the same process. */
export function growth(before: Samples, after: Samples): Samples {
  return new Map([...after].map(([series, value]) => [series, value - (before.get(series) ?? 0)]));
}

export function merged(parts: readonly Samples[]): Samples {
  const sums = new Map<string, number>();
  for (const part of parts) {
    for (const [series, value] of part) sums.set(series, (sums.get(series) ?? 0) + value);
  }
  return sums;
}

const nameOf = (series: string): string => series.split("{")[0]!;

export function labelOf(series: string, label: string): string | undefined {
  return new RegExp(`[{,]${label}="([^"]*)"`).exec(series)?.[1];
}

/** The samples whose label has a value that `accepts` accepts. */
export function where(
  samples: Samples,
  label: string,
  accepts: (value: string) => boolean,
): Samples {
  return new Map([...samples].filter(([series]) => accepts(labelOf(series, label) ?? "")));
}

/** Divides the samples by the value of a label. */
export function splitBy(samples: Samples, label: string): Samples[] {
  const groups = Map.groupBy(samples, ([series]) => labelOf(series, label));
  return [...groups.values()].map((group) => new Map(group));
}

export function total(samples: Samples, name: string): number {
  let sum = 0;
  for (const [series, value] of samples) if (nameOf(series) === name) sum += value;
  return sum;
}

/** The mean of a histogram; NaN without observations. */
export function mean(samples: Samples, name: string): number {
  return total(samples, `${name}_sum`) / total(samples, `${name}_count`);
}

/**
 * The 99th percentile of a histogram as Prometheus estimates it, which is by linear interpolation
 * within a bucket, and at most the last finite bound. It is 0 without observations.
 */
export function p99(samples: Samples, name: string): number {
  const counts = new Map<number, number>();
  for (const [series, count] of samples) {
    if (nameOf(series) !== `${name}_bucket`) continue;
    const bound = Number(labelOf(series, "le")!.replace("+Inf", "Infinity"));
    counts.set(bound, (counts.get(bound) ?? 0) + count);
  }
  const rank = 0.99 * (counts.get(Number.POSITIVE_INFINITY) ?? 0);
  if (rank === 0) return 0;
  const buckets = [...counts].toSorted(([a], [b]) => a - b);
  const at = buckets.findIndex(([, count]) => count >= rank);
  const [[lower, below], [upper, upTo]] = [buckets[at - 1] ?? [0, 0], buckets[at]!];
  if (upper === Number.POSITIVE_INFINITY) return lower;
  return lower + ((upper - lower) * (rank - below)) / (upTo - below);
}

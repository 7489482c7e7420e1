import type { Histogram } from "../../../common/base/index.ts";
import type { Family, Sample } from "../../../common/observe/index.ts";
import type { Sources } from "./metrics.ts";

/** One metric. In those of etcd, name, type, help, labels and buckets are etcd's. */
export type MetricRow = readonly [
  type: "counter" | "gauge" | "histogram",
  name: string,
  help: string,
  read: (sources: Sources) => number | Histogram | Iterable<Sample>,
];

export function toFamily([type, name, help, read]: MetricRow, sources: Sources): Family {
  const samples = (): Iterable<Sample> => {
    const value = read(sources);
    const isOne = typeof value === "number" || "observe" in value;
    return isOne ? [[{}, value]] : value;
  };
  return { type, name, help, samples };
}

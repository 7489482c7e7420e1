import type { Histogram } from "../../../common/base/index.ts";
import type { Family, Sample } from "../../../common/observe/index.ts";
import type { Sources } from "./metrics.ts";

/** One of etcd's metrics. Name, type, help, labels and buckets are etcd's. */
export type EtcdRow = readonly [
  type: "counter" | "gauge" | "histogram",
  name: string,
  help: string,
  read: (sources: Sources) => number | Histogram | Iterable<Sample>,
];

export function toFamily([type, name, help, read]: EtcdRow, sources: Sources): Family {
  const samples = (): Iterable<Sample> => {
    const value = read(sources);
    const isOne = typeof value === "number" || "observe" in value;
    return isOne ? [[{}, value]] : value;
  };
  return { type, name, help, samples };
}

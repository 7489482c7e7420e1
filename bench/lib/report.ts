/** Tables and captions for the output of benchmarks. */
import { availableParallelism, cpus } from "node:os";
import type { Kind } from "../../test/lib/binaries.ts";
import { median } from "../../test/lib/figures.ts";
import type { Load, Sample } from "./loads.ts";

export const MACHINE = {
  processor: cpus()[0]?.model.trim() ?? "unknown processor",
  cores: availableParallelism(),
} as const;
export const CORES = `${MACHINE.cores} cores (${MACHINE.processor})`;

export const times = (ratio: number) => `x${ratio.toFixed(2)}`;

const line = (cells: readonly string[]) => `| ${cells.join(" | ")} |`;

/** A table in Markdown. Numbers stand on the right. */
export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const rule = head.map((_, i) => (i === 0 ? "---" : "---:"));
  return [head, rule, ...rows].map(line).join("\n");
}

/** A row for each load, with the medians of quord's and etcd's samples side by side. */
export function comparisonTable(
  loads: readonly Load[],
  samplesOf: (kind: Kind, load: string) => readonly Sample[],
): string {
  const rows = loads.map(({ name }) => {
    const of = (kind: Kind, field: keyof Sample) =>
      median(samplesOf(kind, name).map((sample) => sample[field]));
    const both = (field: keyof Sample, digits: number) =>
      `${of("quord", field).toFixed(digits)} / ${of("etcd", field).toFixed(digits)}`;
    const ratio = (field: keyof Sample) => times(of("quord", field) / of("etcd", field));
    return [
      name,
      both("perSecond", 0),
      ratio("perSecond"),
      both("p50Ms", 2),
      ratio("p50Ms"),
      both("p99Ms", 1),
      both("cpuMicros", 0),
      ratio("cpuMicros"),
      `${(of("quord", "busy") * 100).toFixed(0)} / ${(of("etcd", "busy") * 100).toFixed(0)} %`,
    ];
  });
  const head = ["load, quord / etcd", "per second", "ratio", "p50 ms", "ratio", "p99 ms"];
  return table([...head, "CPU us/request", "ratio", "cores busy"], rows);
}

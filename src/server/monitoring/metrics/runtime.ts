import { Histogram } from "../../../common/base/index.ts";
import type { Family } from "../../../common/observe/index.ts";
import { memoryUsage } from "../../process/index.ts";
import type { Sources } from "./metrics.ts";
import type { Process } from "./process.ts";

/**
 * Metrics of Go's runtime that have a counterpart in V8: monitoring templates read memory and
 * pauses under these names. Those without a counterpart, such as goroutines, are left out.
 */
export function runtimeFamilies({ loop }: Sources, latest: () => Process): Family[] {
  const gauge = (name: string, help: string, value: () => number | undefined): Family => ({
    name: `go_${name}`,
    type: "gauge",
    help,
    samples: () => {
      const now = value();
      return now === undefined ? [] : [[{}, now]];
    },
  });
  const memory = (name: string, help: string, value: (usage: NodeJS.MemoryUsage) => number) =>
    gauge(`memstats_${name}`, help, () => {
      const usage = memoryUsage();
      return usage && value(usage);
    });
  return [
    {
      name: "go_gc_duration_seconds",
      type: "summary",
      help: "Pauses of V8's garbage collector.",
      samples: () => [[{}, total(loop.pauses.values())]],
    },
    memory("alloc_bytes", "Bytes in V8's heap and in buffers.", usedBytes),
    memory("heap_alloc_bytes", "The same as go_memstats_alloc_bytes.", usedBytes),
    memory("heap_idle_bytes", "Bytes that V8's heap has and does not use.", (usage) => {
      return usage.heapTotal - usage.heapUsed;
    }),
    memory("heap_inuse_bytes", "The same as go_memstats_alloc_bytes.", usedBytes),
    memory("heap_sys_bytes", "Bytes of V8's heap and of buffers, used or not.", (usage) => {
      return usage.heapTotal + usage.external;
    }),
    gauge("threads", "Number of threads of the process.", () => latest().threads),
  ];
}

const usedBytes = ({ heapUsed, external }: NodeJS.MemoryUsage) => heapUsed + external;

function total(parts: Iterable<Histogram>): Histogram {
  const all = new Histogram([]);
  for (const { count, sum } of parts) {
    all.counts[0]! += count;
    all.sum += sum;
  }
  return all;
}

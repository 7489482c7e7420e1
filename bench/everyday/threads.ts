/** What the scheduler has counted for the threads of a cluster. Its times are exact to a nanosecond. */
import { readdirSync, readFileSync } from "node:fs";
import type { Cluster } from "../../test/lib/cluster/cluster.ts";
import { eventLoopSecondsOf, growthOf } from "../lib/usage.ts";

export interface ThreadWork {
  readonly cpuMs: number;
  /** How long threads were ready, but had no core. Much of it means that the machine was busy. */
  readonly queuedMs: number;
  /** Voluntary context switches. */
  readonly wakeUps: number;
  /** Those of each process's first thread, which runs quord's event loop. */
  readonly loopWakeUps: number;
  /** The CPU time of the first thread that has used the most. */
  readonly busiestLoopMs: number;
}

type Counters = Omit<ThreadWork, "busiestLoopMs">;

/** Returns a function that tells the work since this call, without that of threads that have ended. */
export function countThreads(cluster: Cluster): () => ThreadWork {
  const before = threadsOf(cluster);
  const loopSeconds = growthOf(cluster.nodes, eventLoopSecondsOf);
  return () => {
    const after = [...threadsOf(cluster)];
    const growth = (name: keyof Counters): number =>
      after.reduce((sum, [id, work]) => sum + work[name] - (before.get(id)?.[name] ?? 0), 0);
    return {
      cpuMs: growth("cpuMs"),
      queuedMs: growth("queuedMs"),
      wakeUps: growth("wakeUps"),
      loopWakeUps: growth("loopWakeUps"),
      busiestLoopMs: 1000 * Math.max(...loopSeconds()),
    };
  };
}

function threadsOf({ nodes }: Cluster): Map<number, Counters> {
  const threads = new Map<number, Counters>();
  for (const { pid } of nodes) {
    for (const id of readdirSync(`/proc/${pid}/task`).map(Number)) {
      const read = (file: string) => readFileSync(`/proc/${pid}/task/${id}/${file}`, "latin1");
      try {
        const [cpuNs, queuedNs] = read("schedstat").split(" ").map(Number);
        const wakeUps = Number(/^voluntary_ctxt_switches:(.+)/m.exec(read("status"))![1]);
        const loopWakeUps = id === pid ? wakeUps : 0;
        threads.set(id, { cpuMs: cpuNs! / 1e6, queuedMs: queuedNs! / 1e6, wakeUps, loopWakeUps });
      } catch (error) {
        // Any other thread may just have ended.
        if (id === pid) throw error;
      }
    }
  }
  return threads;
}

/**
 * Whether the members of a soak grow. The resident size of a process rises with its garbage for
 * minutes, and falls with the next full collection, which nothing here forces. So its highest size
 * shows garbage that piles up, and its lowest size in ten minutes shows a leak.
 */
import { say } from "../../lib/cluster/command.ts";
import type { ClusterNode } from "../../lib/cluster/node.ts";
import { quantile } from "../../lib/figures.ts";
import { type Memory, memoryMib } from "../../lib/memory.ts";

const GROWTH_MAX = 1.1;
/** No process may ever be larger, with its garbage. */
const CEILING_MIB = 256;
export const MINUTE = 60_000;
/** A member that is killed is measured at this age, which each of its processes reaches. */
const AGE_MS = { from: 8_000, until: 18_000 };

/** The environment of a member that keeps 2 MiB a minute. */
export function leakingEnvironment(): NodeJS.ProcessEnv {
  const code = "const kept = []; setInterval(() => kept.push(Buffer.alloc(35e3, 1)), 1e3).unref();";
  const url = `data:text/javascript;base64,${Buffer.from(code).toString("base64")}`;
  return { QUORD_NODE_OPTIONS: `--import=${url}` };
}

/** Undefined when the process is gone. */
function memoryOf(pid: number): Memory | undefined {
  try {
    const memory = memoryMib(pid);
    // A process that is exiting gives NaN, which would break the sorting for the median.
    return memory.rss > 0 ? memory : undefined;
  } catch {
    return undefined;
  }
}

/** The spared member shows a leak, and the others show what a restart does not free. */
export class SoakMemory {
  readonly #samples: Map<ClusterNode, { readonly at: number; readonly mib: number }[]>;
  readonly #spared: ClusterNode;
  readonly #startedAt = performance.now();
  #peakMib = 0;

  constructor(nodes: readonly ClusterNode[], spared: ClusterNode) {
    this.#samples = new Map(nodes.map((node) => [node, []]));
    this.#spared = spared;
  }

  take(): void {
    const now = performance.now();
    for (const [node, samples] of this.#samples) {
      const age = now - node.startedAt;
      const counts = node === this.#spared || (age >= AGE_MS.from && age < AGE_MS.until);
      const memory = node.isServing ? memoryOf(node.pid) : undefined;
      if (memory === undefined) continue;
      this.#peakMib = Math.max(this.#peakMib, memory.peak);
      if (counts) samples.push({ at: now - this.#startedAt, mib: memory.rss });
    }
  }

  /** Prints the sizes in a run that took `minutes`, and returns the problems. */
  judge(minutes: number): string[] {
    const peak = `the largest process had ${this.#peakMib.toFixed(0)} MiB of ${CEILING_MIB}`;
    say(peak);
    return [...(this.#peakMib > CEILING_MIB ? [peak] : []), ...this.#growth(minutes)];
  }

  #growth(minutes: number): string[] {
    return [...this.#samples.keys()].flatMap((node) => {
      const each = Array.from({ length: Math.ceil(minutes) }, (_, minute) => {
        return Math.round(this.#size(node, minute, minute + 1)) || "-";
      });
      say(`${node.name}, MiB by minute: ${each.join(" ")}`);
      if (minutes < 25) return [];
      const early = this.#size(node, 5, 15);
      const late = this.#size(node, minutes - 10, minutes);
      say(`  ${early.toFixed(0)} MiB in minutes 5 to 15, ${late.toFixed(0)} in the last 10`);
      return late <= early * GROWTH_MAX ? [] : [`${node.name} grew from ${early} to ${late} MiB`];
    });
  }

  /** The lowest size of the spared member, or the median of another one. */
  #size(node: ClusterNode, fromMinute: number, untilMinute: number): number {
    const mibs = this.#samples
      .get(node)!
      .filter(({ at }) => at >= fromMinute * MINUTE && at < untilMinute * MINUTE)
      .map(({ mib }) => mib);
    return quantile(mibs, node === this.#spared ? 0 : 0.5);
  }
}

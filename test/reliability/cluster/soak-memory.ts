/**
 * Whether the members of a soak grow. The resident size of a process rises with its garbage for
 * minutes, and falls with the next full collection. So two sizes can be compared only if both
 * follow a collection, or if both processes have the same age.
 */
import { say } from "../../lib/cluster/command.ts";
import type { ClusterNode } from "../../lib/cluster/node.ts";
import { quantile } from "../../lib/figures.ts";
import { memoryMib } from "../../lib/memory.ts";

const GROWTH_MAX = 1.1;
export const MINUTE = 60_000;
/** A member that is killed is measured at this age, which each of its processes reaches. */
const AGE_MS = { from: 8_000, until: 18_000 };

/**
 * The environment of the member that is never killed. It collects its garbage every ten seconds.
 * With `leaks`, it also keeps 2 MiB a minute.
 */
export function sparedEnvironment({ leaks }: { leaks: boolean }): NodeJS.ProcessEnv {
  const leak = "const kept = []; setInterval(() => kept.push(Buffer.alloc(35e3, 1)), 1e3).unref();";
  const code = `setInterval(gc, 1e4).unref(); ${leaks ? leak : ""}`;
  const url = `data:text/javascript;base64,${Buffer.from(code).toString("base64")}`;
  return { QUORD_NODE_OPTIONS: `--expose-gc --import=${url}` };
}

/** The resident size of a process in MiB; undefined when it is gone. */
function residentMib(pid: number): number | undefined {
  try {
    // A process that is exiting gives NaN, which would break the sorting for the median.
    return memoryMib(pid).rss || undefined;
  } catch {
    return undefined;
  }
}

/** The spared member shows a leak, and the others show what a restart does not free. */
export class SoakMemory {
  readonly #samples: Map<ClusterNode, { readonly at: number; readonly mib: number }[]>;
  readonly #spared: ClusterNode;
  readonly #startedAt = performance.now();

  constructor(nodes: readonly ClusterNode[], spared: ClusterNode) {
    this.#samples = new Map(nodes.map((node) => [node, []]));
    this.#spared = spared;
  }

  take(): void {
    const now = performance.now();
    for (const [node, samples] of this.#samples) {
      const age = now - node.startedAt;
      const counts = node === this.#spared || (age >= AGE_MS.from && age < AGE_MS.until);
      const mib = counts && node.isServing ? residentMib(node.pid) : undefined;
      if (mib !== undefined) samples.push({ at: now - this.#startedAt, mib });
    }
  }

  /** Prints the medians of a run that took `minutes`, and returns the members that grew. */
  judge(minutes: number): string[] {
    return [...this.#samples.keys()].flatMap((node) => {
      const each = Array.from({ length: Math.ceil(minutes) }, (_, minute) => {
        return Math.round(this.#median(node, minute, minute + 1)) || "-";
      });
      say(`${node.name}, MiB by minute: ${each.join(" ")}`);
      if (minutes < 20) return [];
      const early = this.#median(node, 5, 10);
      const late = this.#median(node, minutes - 10, minutes);
      say(`  ${early.toFixed(0)} MiB in minutes 5 to 10, ${late.toFixed(0)} in the last 10`);
      return late <= early * GROWTH_MAX ? [] : [`${node.name} grew from ${early} to ${late} MiB`];
    });
  }

  #median(node: ClusterNode, fromMinute: number, untilMinute: number): number {
    const mibs = this.#samples
      .get(node)!
      .filter(({ at }) => at >= fromMinute * MINUTE && at < untilMinute * MINUTE)
      .map(({ mib }) => mib);
    return quantile(mibs, 0.5);
  }
}

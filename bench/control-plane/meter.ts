/** Reads the counters of a control plane at the end of each phase. */
import { metrics, parseMetrics } from "../../test/lib/cluster/metrics.ts";
import { cpuSeconds } from "../../test/lib/cpu.ts";
import { memoryMib } from "../../test/lib/memory.ts";
import type { Plane } from "../../test/reliability/control-plane/plane.ts";
import type { Volume } from "../everyday/volume.ts";
import { growth, type Samples } from "./samples.ts";

/** What one phase has used. Unless a field says otherwise, it is the sum of all members. */
export interface Usage {
  readonly seconds: number;
  readonly cpuSeconds: number;
  readonly writtenMb: number;
  readonly flushes: number;
  /** The highest resident memory that any one member has had since its start. */
  readonly peakMib: number;
  /** The most memory without a file behind it that any one member has at the end of the phase. */
  readonly anonymousMib: number;
  /** The growth of each member's metrics. */
  readonly members: readonly Samples[];
  /** The growth of kube-apiserver's metrics. */
  readonly apiServer: Samples;
}

export class Meter {
  readonly #volumes: readonly Volume[];
  /** The last readings, by process id. So a restarted program counts from zero. */
  readonly #cpuSeconds: Map<number, number> = new Map();
  readonly #samples: Map<number, Samples> = new Map();
  #totals: Pick<Usage, "seconds" | "writtenMb" | "flushes">;

  constructor(volumes: readonly Volume[]) {
    this.#volumes = volumes;
    this.#totals = this.#readTotals();
  }

  /** Returns the usage since the last call, or since the construction. */
  async read({ store, api, apiServer }: Plane): Promise<Usage> {
    const { nodes } = store.cluster;
    // This comes first, since a member's first page of metrics is no cost of the phase "start".
    const usedSeconds = nodes.reduce((sum, { pid }) => sum + this.#newCpuSecondsOf(pid), 0);
    const page = parseMetrics(await api.get("/metrics"));
    const members = await Promise.all(
      nodes.map(async ({ pid, endpoint }) => this.#growthOf(pid, await metrics(endpoint))),
    );
    const memory = nodes.map(({ pid }) => memoryMib(pid));
    const [before, now] = [this.#totals, this.#readTotals()];
    this.#totals = now;
    return {
      seconds: now.seconds - before.seconds,
      cpuSeconds: usedSeconds,
      writtenMb: now.writtenMb - before.writtenMb,
      flushes: now.flushes - before.flushes,
      peakMib: Math.max(...memory.map(({ peak }) => peak)),
      anonymousMib: Math.max(...memory.map(({ anonymous }) => anonymous)),
      members,
      apiServer: this.#growthOf(apiServer.pid, page),
    };
  }

  #growthOf(pid: number, now: Samples): Samples {
    const before = this.#samples.get(pid) ?? new Map();
    this.#samples.set(pid, now);
    return growth(before, now);
  }

  #newCpuSecondsOf(pid: number): number {
    const [before, now] = [this.#cpuSeconds.get(pid) ?? 0, cpuSeconds(pid)];
    this.#cpuSeconds.set(pid, now);
    return now - before;
  }

  #readTotals(): Pick<Usage, "seconds" | "writtenMb" | "flushes"> {
    const work = this.#volumes.map((volume) => volume.work());
    return {
      seconds: performance.now() / 1_000,
      writtenMb: work.reduce((sum, { writtenKib }) => sum + (writtenKib * 1024) / 1e6, 0),
      flushes: work.reduce((sum, { flushes }) => sum + flushes, 0),
    };
  }
}

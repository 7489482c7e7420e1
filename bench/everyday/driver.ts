/** The load on one cluster, through Go's client. `tools/interop/etcd/objects/steps.go` makes it. */
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { needPeer } from "../../test/lib/binaries.ts";
import type { Cluster } from "../../test/lib/cluster/cluster.ts";
import { endWithUs } from "../../test/lib/processes.ts";
import type { Latencies } from "../lib/traffic.ts";

/** So many pods cause about one call a second. */
const PODS_PER_RATE = 125;
/** A step that takes this much longer than planned counts as hung. */
const OVERRUN_SECONDS_MAX = 900;

/** Each caller makes one call after the other. By default there is one caller. */
type Repeat = { callers?: number } & ({ calls: number } | { seconds: number });

export type Step =
  /** Kubernetes' calls at their rate. Each minute has a list at 5 s, and a compaction at 40 s. */
  | { kind: "traffic"; seconds: number }
  /** The same calls without pauses, lists and compactions. */
  | ({ kind: "mix" } & Repeat)
  /** Puts or linearizable gets of one key with 256 bytes, at the member with this index. */
  | ({ kind: "put" | "get"; member: number } & Repeat)
  /** Removes the events and old revisions of earlier steps, so that no later one pays for that. */
  | { kind: "forget" };

/** `calls` includes the failed ones, and `writes` is the number of new revisions. */
export type Outcome = Latencies & Record<"seconds" | "calls" | "writes", number>;

export interface Driver {
  /** Takes one step at a time. Rejects if an answer is wrong or an event is missing. */
  take(step: Step): Promise<Outcome>;
  stop(): void;
}

/** `rate` is that of the step "traffic", in calls a second. The store grows with it. */
export function startDriver(cluster: Cluster, rate: number): Driver {
  const urls = cluster.nodes.map(({ endpoint }) => `http://${endpoint}`);
  const args = [`--endpoints=${urls}`, `--count=${rate * PODS_PER_RATE}`, "steps"];
  const child = spawn(needPeer("objects"), args, { stdio: ["pipe", "pipe", "inherit"] });
  endWithUs(child);
  // The end of the output reports a load that has ended.
  child.stdin.on("error", () => {});
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const stop = (): void => void child.kill();
  return {
    stop,
    async take(step) {
      const planned = "seconds" in step ? step.seconds : 0;
      const timer = setTimeout(stop, (planned + OVERRUN_SECONDS_MAX) * 1000);
      child.stdin.write(`${JSON.stringify(step)}\n`);
      const line = await lines.next();
      clearTimeout(timer);
      if (!line.done) return JSON.parse(line.value) as Outcome;
      const advice = 'If there is no load "steps", run: npm run interop';
      throw new Error(`the step "${step.kind}" has failed. ${advice}\n${cluster.logs()}`);
    },
  };
}

/** Answered calls a second. */
export function rateOf({ calls, failedCalls, seconds }: Outcome): number {
  return (calls - failedCalls) / seconds;
}

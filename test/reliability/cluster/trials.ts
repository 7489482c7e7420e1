/** Three members under load. One of them gets a fault, while callers use the other two. */
import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Cluster } from "../../lib/cluster/cluster.ts";
import { say, skip } from "../../lib/cluster/command.ts";
import { hangDisk, type Heal } from "../../lib/cluster/disk-faults.ts";
import { Load } from "../../lib/cluster/load.ts";
import { hasNamespaces, Network } from "../../lib/cluster/network.ts";
import type { Program, ClusterNode } from "../../lib/cluster/node.ts";
import { judge } from "../../lib/cluster/verdict.ts";
import { needProgram } from "../../lib/system-programs.ts";
import { CALL_KINDS, type Call, Callers, type CallKind } from "./callers.ts";

export const FAULTS = {
  kill: "kill -9 of the leader",
  stop: "SIGTERM of the leader",
  pause: "pause of the leader",
  cut: "cut of the leader",
  disk: "hung disk of the leader",
  "follower-disk": "hung disk of a follower",
} as const;

export type Fault = keyof typeof FAULTS;

/** Callers run for this long before a fault, and after the member is back. */
const CALM_MS = 300;
/** Callers do not pause for this long before and after the start of a fault. */
const RUSH_MS = 150;

export interface Plan {
  readonly fault: Fault;
  /** Trials with an odd number send no large put before the fault has begun. */
  readonly number: number;
  readonly leaseTtlSeconds: number;
  /** A pause, a cut or a hang lasts at least this long. */
  readonly faultMsMin: number;
  /** Each fault lasts until all callers are served again, but no longer than this. */
  readonly faultMsMax: number;
}

export interface Outcome {
  /** `performance.now()` at the start of the fault. */
  readonly faultAt: number;
  /** The calls through the healthy members, from the fault to the return of the faulty one. */
  readonly calls: readonly Call[];
  /** Whether all callers were served again while the fault lasted. */
  readonly isServed: boolean;
  readonly lostLeases: number;
}

/** Prints "skipped" and ends the process if this machine cannot cause one of these faults. */
export function needFaults(faults: readonly string[]): void {
  if (faults.some((fault) => fault.includes("disk"))) needProgram("strace");
  if (faults.includes("cut") && !hasNamespaces())
    skip("this process may not make network namespaces");
}

export class Trials {
  readonly cluster: Cluster;
  readonly load: Load;
  readonly #network: Network | undefined;

  private constructor(cluster: Cluster, load: Load, network: Network | undefined) {
    this.cluster = cluster;
    this.load = load;
    this.#network = network;
  }

  /** The load goes to all members, also to the faulty one. */
  static async start(
    programs: readonly Program[],
    options: { readonly seed: number; readonly perSecond: number; readonly mayCut: boolean },
  ): Promise<Trials> {
    const network = options.mayCut ? Network.make(programs.length) : undefined;
    const node = (number: number) => ({ namespace: network?.namespaces[number] });
    const cluster = await Cluster.start({ programs, node });
    const load = new Load({ ...options, nodes: () => cluster.running() });
    load.start();
    return new Trials(cluster, load, network);
  }

  /** Resolves when all members serve again. */
  async run(victim: ClusterNode, plan: Plan): Promise<Outcome> {
    const healthy = this.cluster.nodes.filter((node) => node !== victim);
    const callers = await Callers.open(this.load, healthy, plan.leaseTtlSeconds);
    // A server may write small entries differently from large ones, so trials alternate which size
    // hangs first.
    const later: CallKind[] = plan.number % 2 === 1 ? ["large put"] : [];
    callers.start(CALL_KINDS.filter((kind) => !later.includes(kind)));
    await sleep(CALM_MS);
    callers.isRushing = true;
    await sleep(RUSH_MS);
    const faultAt = performance.now();
    const heal = await this.#begin(plan.fault, victim);
    await sleep(RUSH_MS);
    callers.isRushing = false;
    callers.start(later);
    const inForceAt = performance.now();
    const lastsMs = () => performance.now() - faultAt;
    while (!callers.areServedSince(inForceAt) && lastsMs() < plan.faultMsMax) await sleep(20);
    const isServed = callers.areServedSince(inForceAt);
    const isEnded = plan.fault === "kill" || plan.fault === "stop";
    if (!isEnded) await sleep(Math.max(0, plan.faultMsMin - lastsMs()));
    await heal();
    // The cluster's own waits and checks leave out a member that has crashed.
    await Promise.all(this.cluster.nodes.map((node) => node.serving()));
    await sleep(CALM_MS);
    const lostLeases = await callers.stop();
    const calls = callers.calls.filter(({ calledAt, tookMs }) => calledAt + tookMs > faultAt);
    return { faultAt, calls, isServed, lostLeases };
  }

  async #begin(fault: Fault, victim: ClusterNode): Promise<Heal> {
    switch (fault) {
      case "kill":
      case "stop": {
        // A member with open watches takes seconds to end. The callers must not run without pauses
        // for that long.
        const ended = victim[fault]();
        return () => ended.then(() => victim.start(victim.program));
      }
      case "pause":
        victim.pause();
        return async () => victim.resume();
      case "cut":
        this.#network!.isolate(this.cluster.nodes.indexOf(victim));
        return async () => this.#network!.healAll();
      case "disk":
      case "follower-disk":
        return hangDisk(victim.pid);
    }
  }

  /** The highest term of a member. */
  async term(): Promise<number> {
    const statuses = await Promise.all(this.cluster.nodes.map((node) => node.status(20_000)));
    return Math.max(...statuses.map((status) => Number(status?.raftTerm ?? 0)));
  }

  /** Stops the members. Resolves with all that is wrong with the history, watches and hashes. */
  async end(): Promise<string[]> {
    const problems = await judge(this.cluster, this.load);
    await this.cluster.stop();
    this.#network?.close();
    return problems;
  }

  /** Writes the end of each member's log into a file that stays, and names it. */
  keepLogs(): void {
    const file = join(mkdtempSync(join(tmpdir(), "quord-trials-")), "members.log");
    writeFileSync(file, this.cluster.logs(Infinity));
    say(`    the logs are in ${file}`);
  }
}

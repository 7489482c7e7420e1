/** The life of a control plane on three members, which the suite checks and the benchmark measures. */
import { mkdirSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { Maintenance } from "../../lib/api.ts";
import { say } from "../../lib/cluster/command.ts";
import { equalHashes } from "../../lib/cluster/verdict.ts";
import { freshDir } from "../../lib/processes.ts";
import { cachesEqualStore, leasesRenewed } from "./checks.ts";
import { Plane, type Programs } from "./plane.ts";
import { type Store, startStore, type StoreOptions } from "./store.ts";
import { type Size, Workload } from "./workload.ts";

/** Longer than the period of a node's heartbeat, which is 10 s. */
const REST_MS = 12_000;
const DEFRAGMENT_MS_MAX = 120_000;

/**
 * The phases, in their order. `start` lasts until kube-apiserver is ready. A process is killed only
 * at the very beginning of a phase, so a reading at the end of each phase misses none of its work.
 */
export const PHASES = [
  "start",
  "fill",
  "rest",
  "rollout",
  "restart",
  "defragment",
  "failover",
] as const;
export type Phase = (typeof PHASES)[number];

export interface ScenarioOptions extends Omit<StoreOptions, "logs"> {
  readonly programs: Programs;
  readonly size: Size;
  /** A folder in which the logs of all programs stay. */
  readonly logs?: string | undefined;
  readonly afterPhase?: (phase: Phase, plane: Plane) => Promise<void>;
}

/** A program has ended by itself, or a member has failed a probe. */
export interface Incident {
  readonly phase: Phase;
  /** The name of the program or of the member. */
  readonly subject: string;
  readonly what: string;
}

export interface Outcome {
  readonly incidents: readonly Incident[];
  /** For all members, one after the other. */
  readonly defragmentSeconds: number;
  /** From the kill of the leader until kube-apiserver has acknowledged a new write. */
  readonly firstWriteSeconds: number;
}

/** Rejects if a rollout does not finish, a watch cache differs from the store, or hashes differ. */
export async function runScenario(options: ScenarioOptions): Promise<Outcome> {
  const { programs, size, logs = freshDir(), afterPhase } = options;
  mkdirSync(logs, { recursive: true });
  const incidents: Incident[] = [];
  let phase: Phase = "start";
  const store = await startStore({ ...options, logs });
  const announce = (): void => {
    say(`${options.program}: ${phase}; processes ${store.cluster.nodes.map(({ pid }) => pid)}`);
  };
  announce();
  const onIncident = (subject: string, what: string): void => {
    incidents.push({ phase, subject, what });
    // A run that fails returns no incidents, and a program that has ended is the likeliest cause.
    if (subject in programs) say(`${subject} ${what}`);
  };
  const plane = await Plane.start(store, { programs, logs, onIncident });
  const begin = async (next: Phase): Promise<void> => {
    await afterPhase?.(phase, plane);
    phase = next;
    announce();
  };
  const workload = new Workload(plane.api, size);

  await begin("fill");
  plane.startControllers();
  await workload.install();
  await workload.settled();

  await begin("rest");
  await sleep(REST_MS);

  await begin("rollout");
  await workload.release(0);
  await workload.settled();
  // The restart fills the caches anew, which would hide an event that they have missed so far.
  await cachesEqualStore(plane);

  await begin("restart");
  await plane.apiServer.kill();
  plane.apiServer.start();
  await plane.api.get("/readyz");
  await leasesRenewed(plane.api);

  // This rollout goes on during the defragmentation and the failover.
  await begin("defragment");
  await workload.release(1);
  const defragmentSeconds = await defragment(store);

  await begin("failover");
  const firstWriteSeconds = await failOver(plane, workload);
  await afterPhase?.(phase, plane);

  await cachesEqualStore(plane);
  await equalHashes(store.cluster);
  await plane.stop();
  return { incidents, defragmentSeconds, firstWriteSeconds };
}

async function defragment({ cluster }: Store): Promise<number> {
  const begun = performance.now();
  for (const { client } of cluster.nodes) {
    const deadline = Date.now() + DEFRAGMENT_MS_MAX;
    await client.call(Maintenance.method.defragment, {}, { deadline });
  }
  return (performance.now() - begun) / 1_000;
}

/** The two other members finish the rollout, and only then does the killed leader return. */
async function failOver({ api, store }: Plane, workload: Workload): Promise<number> {
  const leader = await store.cluster.leader();
  const killedAt = performance.now();
  await leader.kill();
  await api.create("/api/v1/namespaces/default/configmaps", { metadata: { name: "after-kill" } });
  const firstWriteSeconds = (performance.now() - killedAt) / 1_000;
  await workload.settledAfterFailures();
  leader.start(leader.program);
  await leader.serving();
  await leasesRenewed(api);
  return firstWriteSeconds;
}

/** One cell of the sweep in `sweep.ts`: what clients get from a cluster in which disks are slow. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { globSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { needPeer } from "../../lib/binaries.ts";
import { perform } from "../../lib/cluster/calls.ts";
import type { Cluster } from "../../lib/cluster/cluster.ts";
import { type Heal, slowDisk } from "../../lib/cluster/disk-faults.ts";
import type { ClusterNode } from "../../lib/cluster/node.ts";
import type { Answer, Request } from "../../lib/history/index.ts";
import { endWithUs } from "../../lib/processes.ts";
import { eventually } from "../../lib/until.ts";

export const TTL_SECONDS = 8;
/** The disks stay slow until the last call has ended. */
const CALLING_MS = 20_000;
/** Calls do not wait for each other, so that both programs get the same ones. */
const CALL_EVERY_MS = 400;
export const CALLS = CALLING_MS / CALL_EVERY_MS;

export interface Cell {
  readonly writeMs: number;
  readonly of: "leader" | "follower" | "all";
  /** With "log", the other files are fast, as on a disk of their own. */
  readonly files: "log" | "all";
}

/** What one client has got. `puts` and `reads` count the successes among `CALLS` of each. */
export interface Service {
  readonly client: string;
  readonly puts: number;
  readonly reads: number;
  readonly keptLease: boolean;
}

export interface CellOutcome {
  readonly services: readonly Service[];
  /** How long the lock of a dead holder lasted; infinite if it outlasted the calls. */
  readonly lockMs: number;
  readonly elections: number;
}

/** One client knows each single member, and a fourth calls all three in turn, as etcd's does. */
export async function runCell(cluster: Cluster, cell: Cell): Promise<CellOutcome> {
  const leader = await cluster.leader();
  const [follower, other] = cluster.nodes.filter((node) => node !== leader);
  const clients = Object.entries({
    "the leader": [leader],
    "the follower": [follower!],
    "the other follower": [other!],
    "all three": cluster.nodes,
  });
  const holders = await Promise.all(clients.map(([, nodes], i) => hold(nodes, `a${i}`)));
  const term = await termOf(other!);
  await lock(other!, "dead");
  const unlocked = untilUnlocked(other!, "dead");
  const slow = { leader: [leader], follower: [follower!], all: cluster.nodes }[cell.of];
  const heals = await Promise.all(slow.map((node) => slowDown(node, cell)));
  const served = await Promise.all(clients.map(([, nodes]) => keepCalling(nodes)));
  const lockMs = await unlocked;
  const elections = (await termOf(other!)) - term;
  await Promise.all(heals.map((heal) => heal()));
  const services = clients.map(async ([client], i): Promise<Service> => {
    const { pairs } = await must(other!, { kind: "range", key: `a${i}` });
    // etcd's client gives a lease up when it has had no answer for the lease's TTL.
    const keptLease = pairs!.length === 1 && holders[i]!.exitCode === null;
    holders[i]!.kill();
    const { puts, reads } = served[i]!;
    return { client, puts, reads, keptLease };
  });
  return { services: await Promise.all(services), lockMs, elections };
}

function slowDown({ pid, dir }: ClusterNode, { writeMs, files }: Cell): Promise<Heal> {
  return slowDisk(pid, writeMs, files === "log" ? globSync(`${dir}/member/wal/*.wal`) : undefined);
}

function termOf(node: ClusterNode): Promise<number> {
  return eventually(async () => Number((await node.status(20_000))!.raftTerm));
}

function must(node: ClusterNode, request: Request): Promise<Answer> {
  return eventually(async () => {
    const outcome = await perform(node.client, request);
    if ("failure" in outcome) throw new Error(`${node.name}: ${outcome.failure.text}`);
    return outcome.answer;
  });
}

/** Grants the lease with this hexadecimal id, and stores a key of the same name with it. */
async function lock(node: ClusterNode, lease: string): Promise<void> {
  await must(node, { kind: "grant", lease, ttlSeconds: TTL_SECONDS });
  await must(node, { kind: "put", key: lease, value: "held", lease });
}

/** Takes a lock, which etcdctl renews through these members. Resolves after the first renewal. */
async function hold(nodes: readonly ClusterNode[], lease: string): Promise<ChildProcess> {
  await lock(nodes[0]!, lease);
  const endpoints = `--endpoints=${nodes.map(({ endpoint }) => endpoint).join()}`;
  const holder = spawn(needPeer("etcdctl"), [endpoints, "lease", "keep-alive", lease], {
    stdio: ["ignore", "pipe", "ignore"],
  });
  endWithUs(holder);
  await once(holder.stdout, "data", { signal: AbortSignal.timeout(60_000) });
  return holder;
}

async function untilUnlocked(node: ClusterNode, key: string): Promise<number> {
  const begun = performance.now();
  while (performance.now() - begun < CALLING_MS) {
    const outcome = await perform(node.client, { kind: "range", key, isSerializable: true });
    if ("answer" in outcome && outcome.answer.pairs!.length === 0) return performance.now() - begun;
    await sleep(200);
  }
  return Number.POSITIVE_INFINITY;
}

async function keepCalling(
  nodes: readonly ClusterNode[],
): Promise<Pick<Service, "puts" | "reads">> {
  const successes = async (request: Request): Promise<number> => {
    const calls = Array.from({ length: CALLS }, async (_, i) => {
      await sleep(i * CALL_EVERY_MS);
      return perform(nodes[i % nodes.length]!.client, request);
    });
    return (await Promise.all(calls)).filter((outcome) => "answer" in outcome).length;
  };
  const [puts, reads] = await Promise.all([
    successes({ kind: "put", key: "k", value: "v" }),
    successes({ kind: "range", key: "k" }),
  ]);
  return { puts, reads };
}

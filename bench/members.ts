/** `npm run bench -- load --members 3`: clusters of quord and of etcd, one after the other. */
import { needPeer, type Kind } from "../test/lib/binaries.ts";
import { median } from "../test/lib/figures.ts";
import { memoryMib } from "../test/lib/memory.ts";
import { run } from "../test/lib/processes.ts";
import { Cluster } from "../test/lib/cluster/cluster.ts";
import { measure, progressLine } from "./lib/generate.ts";
import { type Load, LOADS, READ_KEY, type Sample } from "./lib/loads.ts";
import { comparisonTable } from "./lib/report.ts";
import { CORES, writeSection } from "./lib/sections.ts";

interface Options {
  readonly members: number;
  readonly rounds: number;
  readonly seconds: number;
  /** A pattern for names of loads. */
  readonly only: string;
  readonly isQuick: boolean;
}

/** The loads for clusters. The puts of 100 clients come first and warm the members up. */
const NAMES = new Set([
  "put, 100 clients",
  "put, 1000 clients",
  "put, 1 client",
  "linearizable get, 100 clients",
  "serializable get, 100 clients",
]);

/** A load, and the members that it goes to: all, or one. */
interface TargetedLoad extends Load {
  readonly target: "all" | "leader" | "follower";
}

/** A single connection goes to one member: results differ between the leader and a follower. */
function byTarget(load: Load): TargetedLoad[] {
  if (load.conns > 1) return [{ ...load, target: "all" }];
  return [
    { ...load, target: "leader", name: `${load.name} of the leader` },
    { ...load, target: "follower", name: `${load.name} of a follower` },
  ];
}

type Samples = ReadonlyMap<string, Sample>;

interface Round {
  readonly samples: Samples;
  readonly peakMib: number;
}

export async function runMembers(options: Options): Promise<void> {
  needPeer("benchmark");
  const pattern = new RegExp(options.only);
  const named = LOADS.filter(({ name }) => NAMES.has(name));
  const loads = named.flatMap(byTarget).filter(({ name }) => pattern.test(name));
  const results = new Map<Kind, Round[]>([
    ["quord", []],
    ["etcd", []],
  ]);
  for (let number = 0; number < options.rounds; number++) {
    console.log(`round ${number + 1} of ${options.rounds}`);
    const kinds = [...results.keys()];
    for (const kind of number % 2 === 0 ? kinds : kinds.toReversed()) {
      results.get(kind)!.push(await round(kind, loads, options));
    }
  }
  const tables = report(loads, results);
  console.log(`\n${tables}`);
  const isComplete = !options.isQuick && options.only === "" && options.members === 3;
  if (isComplete) writeSection("Three members", section(tables, options));
}

async function round(kind: Kind, loads: readonly TargetedLoad[], options: Options): Promise<Round> {
  const programs = Array.from({ length: options.members }, () => kind);
  const cluster = await Cluster.start({ programs });
  const endpoints = cluster.nodes.map(({ endpoint }) => endpoint);
  const pids = cluster.nodes.map(({ pid }) => pid);
  const value = "v".repeat(256);
  await run(needPeer("etcdctl"), ["--endpoints", endpoints.join(","), "put", READ_KEY, value]);
  const samples = new Map<string, Sample>();
  for (const load of loads) {
    const target = { endpoints: await endpointsOf(cluster, load.target), pids };
    const sample = await measure(target, load, options.seconds);
    samples.set(load.name, sample);
    console.log(progressLine(kind, load.name, sample));
  }
  const peakMib = Math.max(...pids.map((pid) => memoryMib(pid).peak));
  await cluster.stop();
  return { samples, peakMib };
}

async function endpointsOf(cluster: Cluster, target: TargetedLoad["target"]): Promise<string[]> {
  if (target === "all") return cluster.nodes.map(({ endpoint }) => endpoint);
  const leader = await cluster.leader();
  const one = target === "leader" ? leader : cluster.nodes.find((other) => other !== leader)!;
  return [one.endpoint];
}

function report(loads: readonly Load[], results: ReadonlyMap<Kind, readonly Round[]>): string {
  const samplesOf = (kind: Kind, name: string) =>
    results.get(kind)!.map(({ samples }) => samples.get(name)!);
  const peak = (kind: Kind) => median(results.get(kind)!.map(({ peakMib }) => peakMib)).toFixed(0);
  return (
    `${comparisonTable(loads, samplesOf)}\n\n` +
    `Peak memory of the largest member: ${peak("quord")} / ${peak("etcd")} MiB.`
  );
}

function section(tables: string, { rounds, seconds }: Options): string {
  return `Written by \`npm run bench -- load --members 3\`.

Three members of quord and three of etcd 3.7.3 in turn, all on the same ${CORES} that the
generator uses, with default flags, fresh directories on one file system; many clients are
spread over all three. ${rounds} rounds, the order changes from round to round; medians over the
rounds; about ${seconds} s for each load. "CPU us/request" is summed over the three servers.

${tables}
`;
}

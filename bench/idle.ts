/**
 * `npm run bench -- idle [--rounds 5] [--seconds 32] [--after 60]`: what members without clients
 * cost, beside etcd. A single member and a cluster of three of each program run at once, so other
 * work on the machine affects them alike. The rounds begin `after` seconds after the start, when V8
 * has compiled the code of a tick, and the table shows their medians. Three more members of each
 * program run as pods: with TLS, each under a limit of 150m of CPU, and quord with one of memory.
 */
import { readdirSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { Cluster } from "../test/lib/cluster/cluster.ts";
import type { Program } from "../test/lib/cluster/node.ts";
import { median } from "../test/lib/figures.ts";
import { type Pod, startPods } from "./lib/pods.ts";

interface Usage {
  readonly cpuMs: number;
  /** How often a thread was given a core. */
  readonly wakeUps: number;
}

const { values } = parseArgs({
  options: {
    rounds: { type: "string", default: "5" },
    seconds: { type: "string", default: "32" },
    after: { type: "string", default: "60" },
  },
});
const seconds = Number(values.seconds);

/** What all threads of a process have used so far. */
function usageOf(pid: number): Usage {
  const threads = readdirSync(`/proc/${pid}/task`).map((id) =>
    readFileSync(`/proc/${pid}/task/${id}/schedstat`, "utf8").split(" ").map(Number),
  );
  const total = (field: number): number => threads.reduce((sum, one) => sum + one[field]!, 0);
  return { cpuMs: total(0) / 1e6, wakeUps: total(2) };
}

const clusters: Cluster[] = [];
const members: { name: string; pid: number; readings: Usage[] }[] = [];
for (const program of ["quord", "etcd"] satisfies Program[]) {
  const single = await Cluster.start({ programs: [program] });
  const three = await Cluster.start({ programs: [program, program, program] });
  clusters.push(single, three);
  const leader = await three.leader();
  const follower = three.nodes.find((node) => node !== leader)!;
  for (const [role, { pid }] of Object.entries({ single: single.nodes[0]!, leader, follower })) {
    members.push({ name: `${role}, ${program}`, pid, readings: [] });
  }
}

const pods: Record<string, Pod[]> = {
  quord: await startPods("quord"),
  etcd: await startPods("etcd"),
};
const podMembers = Object.entries(pods).flatMap(([program, three]) =>
  three.map((pod) => ({ name: `pod, ${program}`, pid: pod.pid, readings: [], pod })),
);
members.push(...podMembers);

for (let round = 0; round <= Number(values.rounds); round++) {
  await sleep(1000 * (round === 0 ? Number(values.after) : seconds));
  for (const { pid, readings } of members) readings.push(usageOf(pid));
}
try {
  // The roles are read after the rounds, because an answer with all metrics costs CPU.
  for (const [at, member] of podMembers.entries()) {
    const role = (await member.pod.isLeader()) ? "leader" : "follower";
    member.name = `${role} in ${member.name} m${(at % 3) + 1}`;
  }
} finally {
  await Promise.all([...clusters, ...podMembers.map(({ pod }) => pod)].map((one) => one.stop()));
}

const rows = members.map(({ name, readings }) => {
  const rate = (field: keyof Usage): number => {
    const used = readings.slice(1).map((reading, at) => reading[field] - readings[at]![field]);
    return Number((median(used) / seconds).toFixed(1));
  };
  return [name, { "CPU ms/s": rate("cpuMs"), "wake-ups/s": rate("wakeUps") }];
});
console.table(Object.fromEntries(rows));
process.exit(0);

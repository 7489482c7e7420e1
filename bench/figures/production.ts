/**
 * Three members with mutual TLS, under the traffic of a large Kubernetes cluster at a fixed rate.
 * `tools/interop/etcd/objects/production.go` has the traffic.
 */
import { needPeer } from "../../test/lib/binaries.ts";
import { cpuSeconds } from "../../test/lib/cpu.ts";
import { memoryMib, resetPeak } from "../../test/lib/memory.ts";
import { Pki } from "../../test/lib/pki.ts";
import { run } from "../../test/lib/processes.ts";
import { type Pod, startPods } from "../lib/pods.ts";
import { readMbOf, writtenMbOfMachine } from "../lib/usage.ts";
import type { Measure } from "./parts.ts";
import type { Values } from "./results.ts";

/** With 100,000 pods, three members of either program need more than two cores. */
const PODS = 40_000;
const WARM_UP_SECONDS = 60;
const SECONDS = 600;
const LOAD_MS_MAX = 2 * SECONDS * 1000;

export const production: Measure = async (kind, scale) => {
  const pki = new Pki();
  const members = await startPods(kind, { pki, isLimited: false });
  pki.issue("client");
  const flags = [
    `--endpoints=${members.map(({ url }) => url)}`,
    `--count=${PODS * scale}`,
    ...pki.clientFlags("client"),
  ];
  const load = async (name: string, seconds = 0): Promise<string> => {
    const args = [...flags, `--duration=${seconds * scale}s`, name];
    const ran = await run(needPeer("objects"), args, { timeoutMs: LOAD_MS_MAX });
    if (ran.code !== 0) throw new Error(`${kind}, ${name}: exit code ${ran.code}\n${ran.stderr}`);
    return ran.stdout.split("\n")[0]!;
  };
  await load("populate");
  await load("production", WARM_UP_SECONDS);
  const usage = startUsage(members);
  const latencies = JSON.parse(await load("production", SECONDS)) as Values;
  const traffic = { ...latencies, ...usage() };
  await Promise.all(members.map((member) => member.stop()));
  return { traffic };
};

/** Returns a function that tells what the members have used since this call. */
function startUsage(members: readonly Pod[]): () => Values {
  const pids = members.map(({ pid }) => pid);
  const growthOf = (counter: (pid: number) => number): (() => number) => {
    const total = (): number => pids.reduce((sum, pid) => sum + counter(pid), 0);
    const before = total();
    return () => total() - before;
  };
  const cpu = growthOf(cpuSeconds);
  const writtenBefore = writtenMbOfMachine();
  const read = growthOf(readMbOf);
  for (const pid of pids) resetPeak(pid);
  return () => ({
    cpuSeconds: cpu(),
    memoryMib: Math.max(...pids.map((pid) => memoryMib(pid).peak)),
    heldMib: Math.max(...pids.map((pid) => memoryMib(pid).anonymous)),
    writtenMb: writtenMbOfMachine() - writtenBefore,
    readMb: read(),
  });
}

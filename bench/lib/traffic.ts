/**
 * Three members with mutual TLS and the objects of a Kubernetes cluster.
 * `tools/interop/etcd/objects/production.go` has that cluster's traffic, at a fixed rate.
 */
import { type Kind, needPeer } from "../../test/lib/binaries.ts";
import { Pki } from "../../test/lib/pki.ts";
import { run } from "../../test/lib/processes.ts";
import { type Pod, startPods } from "./pods.ts";

/** A load that takes this much longer than planned counts as hung. */
const OVERRUN_SECONDS_MAX = 600;

export type Latencies = Record<"medianMs" | "p99Ms" | "p999Ms" | "failedCalls", number>;

export interface Traffic {
  readonly members: readonly Pod[];
  /** The flags with which etcdctl reaches the members. */
  readonly clientFlags: readonly string[];
  /** Runs the traffic. Rejects if an answer is wrong, a list fails, or an event is missing. */
  run(seconds: number): Promise<Latencies>;
  /** Lists all pods in pages, and resolves to the seconds that this took. */
  list(): Promise<number>;
  stop(): Promise<void>;
}

export async function prepareTraffic(kind: Kind, pods: number): Promise<Traffic> {
  const pki = new Pki();
  const members = await startPods(kind, { pki, isLimited: false });
  pki.issue("client");
  const endpoints = members.map(({ url }) => url);
  const clientFlags = [`--endpoints=${endpoints}`, ...pki.clientFlags("client")];
  const load = async (name: string, seconds = 0): Promise<string> => {
    const args = [...clientFlags, `--count=${pods}`, `--duration=${seconds}s`, name];
    const timeoutMs = (seconds + OVERRUN_SECONDS_MAX) * 1000;
    const ran = await run(needPeer("objects"), args, { timeoutMs });
    if (ran.code !== 0) throw new Error(`${kind}, ${name}: exit code ${ran.code}\n${ran.stderr}`);
    return ran.stdout.split("\n")[0]!;
  };
  await load("populate");
  return {
    members,
    clientFlags,
    run: async (seconds) => JSON.parse(await load("production", seconds)) as Latencies,
    list: async () => Number(await load("list-500")),
    stop: async () => void (await Promise.all(members.map((member) => member.stop()))),
  };
}

/**
 * kube-apiserver, kube-controller-manager, kube-scheduler and kwok's simulated nodes run on three
 * members that are set up as kubeadm does it. The cluster is filled, rests and rolls out releases.
 * Then kube-apiserver restarts, the members are defragmented, and their leader is killed.
 * Every rollout must finish, the watch caches must equal the store, the members' hashes must agree,
 * and no controller may lose its lease through the store.
 *
 *   npm run suite -- control-plane [--nodes 30] [--pods 240] [--quick] [--logs DIR]
 *     [--program etcd|PATH]   another server than this checkout's
 *     [--newest]              the kube-apiserver of tools/interop/kube-apiserver
 *
 * The first run builds kwok, and the first with `--newest` kube-apiserver. Each takes minutes.
 */
import { readArguments, runCommand, say } from "../../lib/cluster/command.ts";
import { isController, needPrograms } from "./plane.ts";
import { type Incident, runScenario } from "./scenario.ts";
import { programOf, sizeOf } from "./options.ts";

const args = readArguments(["nodes", "pods", "logs", "program"], ["newest"]);
const programs = needPrograms({ isNewest: args.has("newest") });

/** Whether the scenario's own faults explain an incident, on any store. */
function isExpected({ phase, subject }: Incident): boolean {
  const isMember = !(subject in programs);
  // A member fails its probes while it is down or has no leader, and etcd while it defragments.
  if (isMember) return phase === "defragment" || phase === "failover";
  // On a slow machine, the only kube-apiserver is away for longer than a controller may wait.
  return phase === "restart" && isController(subject);
}

async function main(): Promise<string[]> {
  const program = programOf(args.text("program") ?? "quord");
  const logs = args.text("logs");
  const outcome = await runScenario({ program, programs, size: sizeOf(args), logs });
  say(`the first write after the kill took ${outcome.firstWriteSeconds.toFixed(2)} s`);
  return outcome.incidents
    .filter((incident) => !isExpected(incident))
    .map(({ phase, subject, what }) => `in the phase ${phase}, ${subject} ${what}`);
}

await runCommand("control-plane", main);

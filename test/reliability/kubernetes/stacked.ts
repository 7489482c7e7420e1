/**
 * The set-up of kubeadm: three real kube-apiservers, each of which knows only its own member. They
 * write while one disk after the other takes 2 s for each write, first on etcd and then on quord.
 * Nothing acknowledged may be lost, and no kube-apiserver may be served worse by quord.
 *
 *   npm run suite -- stacked [--seconds 30]
 */
import { rmSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { httpsTo, makeCertificates } from "../../compatibility/moving/certificates.ts";
import { Kubernetes } from "../../compatibility/moving/kubernetes.ts";
import { Shell } from "../../compatibility/moving/shell.ts";
import { Cluster } from "../../lib/cluster/cluster.ts";
import { readArguments, runCommand, say } from "../../lib/cluster/command.ts";
import { slowDisk } from "../../lib/cluster/disk-faults.ts";
import type { Program } from "../../lib/cluster/node.ts";
import { equalHashes } from "../../lib/cluster/verdict.ts";
import { freePort } from "../../lib/processes.ts";
import { needProgram } from "../../lib/system-programs.ts";
import { longestGapMs, memberFlags } from "./fixture.ts";

const WRITE_MS = 2_000;

const faultMs = readArguments(["seconds"]).number("seconds", { full: 30, quick: 10 }) * 1_000;

/** What the clients of one kube-apiserver have got while one disk was slow. */
interface Service {
  readonly title: string;
  readonly failed: number;
  readonly gapMs: number;
}

async function measure(program: Program): Promise<Service[]> {
  const shell = new Shell();
  say(`${program}, in ${shell.dir}`);
  await makeCertificates(shell);
  const ports = await Promise.all([freePort(), freePort(), freePort()]);
  const urls = ports.map((port) => `https://127.0.0.1:${port}`);
  const cluster = await Cluster.start({
    programs: ports.map(() => program),
    flags: memberFlags(shell),
    node: (number) => ({ secureUrl: urls[number] }),
  });
  const members = cluster.nodes.map(({ name }, i) => ({ name, send: httpsTo(ports[i]!, shell) }));
  const servers: Kubernetes[] = [];
  for (const [i, url] of urls.entries()) {
    servers.push(
      new Kubernetes(shell, await freePort(), [url], { name: `kube-apiserver-${i + 1}` }),
    );
    await servers[i]!.startClients();
  }
  const services: Service[] = [];
  for (const slow of cluster.nodes) {
    // Both programs meet the same faults: first that of the leader, then those of the followers.
    await cluster.lead(cluster.nodes[0]!);
    const from = performance.now();
    const heal = await slowDisk(slow.pid, WRITE_MS);
    await sleep(faultMs);
    const until = performance.now();
    await heal();
    await cluster.serving();
    // On a slow member of etcd, kube-apiserver's watch may break, and it is never opened again.
    const inWatch = program === "quord";
    await Promise.all(servers.map((server) => server.assertNothingLost(members, { inWatch })));
    await equalHashes(cluster);
    for (const [i, server] of servers.entries()) {
      const title = `${slow.name} is slow, writes through ${members[i]!.name}`;
      services.push(report(title, server, { from, until }));
    }
  }
  await Promise.all(servers.map((server) => server.stop()));
  await cluster.stop();
  rmSync(shell.dir, { recursive: true });
  return services;
}

function report(
  title: string,
  { writes }: Kubernetes,
  { from, until }: { readonly from: number; readonly until: number },
): Service {
  const during = writes.filter(({ calledAt }) => calledAt >= from && calledAt < until);
  const failed = during.filter(({ failure }) => failure !== undefined).length;
  const gapMs = Math.round(longestGapMs(writes, from, until));
  const counts = `${during.length - failed} acknowledged, ${failed} failed`;
  say(`    ${title}: ${counts}, none lost, the longest gap ${gapMs} ms`);
  return { title, failed, gapMs };
}

async function main(): Promise<string[]> {
  const etcd = await measure("etcd");
  const quord = await measure("quord");
  // A gap that is shorter than one slow write has not waited for the disk.
  const isWorse = ({ failed, gapMs }: Service, i: number): boolean =>
    failed > etcd[i]!.failed || gapMs > Math.max(WRITE_MS, etcd[i]!.gapMs);
  return quord.filter(isWorse).map(({ title }) => `${title}: worse than with etcd`);
}

needProgram("strace");
await runCommand("stacked", main);

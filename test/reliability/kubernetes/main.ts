/**
 * A real kube-apiserver writes to three members, which it and the members know by their names. The
 * leader's disk hangs under small objects, and again under large ones. Then the leader is down, and
 * DNS takes 4 s to fail for its name. The writes have to go on within 5 s, and none may be lost.
 *
 *   npm run suite -- kubernetes [--server quord|etcd] [--seconds 60]
 *       [--faults disk,disk-large,name]
 */
import { rmSync, writeFileSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { httpsTo, makeCertificates } from "../../compatibility/moving/certificates.ts";
import { Kubernetes, type Write } from "../../compatibility/moving/kubernetes.ts";
import { Shell } from "../../compatibility/moving/shell.ts";
import { Cluster } from "../../lib/cluster/cluster.ts";
import { blame, readArguments, runCommand, say, skip } from "../../lib/cluster/command.ts";
import { hangDisk, type Heal } from "../../lib/cluster/disk-faults.ts";
import type { Program, ClusterNode } from "../../lib/cluster/node.ts";
import { equalHashes } from "../../lib/cluster/verdict.ts";
import { type DnsServer, serveDns } from "../../lib/dns.ts";
import { isWithin, Machine, runWithin } from "../../lib/machine.ts";
import { freePort } from "../../lib/processes.ts";
import { needProgram } from "../../lib/system-programs.ts";
import { longestGapMs, memberFlags } from "./fixture.ts";

const GAP_MS_MAX = 5_000;
const DNS_FAILS_MS = 4_000;
const NAME_SERVER = "127.0.0.53";
const HOSTS = ["m1.test", "m2.test", "m3.test"];

interface Scenario {
  readonly title: string;
  /** Bytes of padding in each new object. */
  readonly objectBytes: number;
  begin(leader: ClusterNode, dns: DnsServer): Promise<Heal>;
}

const SCENARIOS: Readonly<Record<string, Scenario>> = {
  disk: {
    title: "the leader's disk hangs under small objects",
    objectBytes: 0,
    begin: ({ pid }) => hangDisk(pid),
  },
  "disk-large": {
    title: "the leader's disk hangs under objects of 16 KiB",
    objectBytes: 16_384,
    begin: ({ pid }) => hangDisk(pid),
  },
  name: {
    title: "the leader is down, and DNS is slow to fail for its name",
    objectBytes: 0,
    begin: async (leader, dns) => {
      dns.failing.set(`${leader.name}.test`, DNS_FAILS_MS);
      await leader.kill();
      return async () => {
        dns.failing.clear();
        leader.start(leader.program);
      };
    },
  },
};

const args = readArguments(["server", "seconds", "faults"]);
const server = (args.text("server") ?? "quord") as Program;
const faultMs = args.number("seconds", { full: 60, quick: 15 }) * 1_000;

function startCluster(shell: Shell, ports: readonly number[]): Promise<Cluster> {
  return Cluster.start({
    programs: HOSTS.map(() => server),
    flags: memberFlags(shell),
    node: (number) => ({ host: HOSTS[number], secureUrl: `https://127.0.0.1:${ports[number]}` }),
  });
}

function report(writes: readonly Write[], until: number): void {
  const acknowledged = writes.filter(({ failure, endedAt }) => !failure && endedAt <= until);
  const slowestMs = Math.max(...writes.map(({ calledAt, endedAt }) => endedAt - calledAt));
  say(`    ${acknowledged.length} writes during the fault, the slowest ${slowestMs.toFixed(0)} ms`);
  const failures = writes.flatMap(({ failure }) => failure ?? []);
  const kindOf = (failure: string) =>
    `${/: (\d{3}) /.exec(failure)?.[1] ?? failure} ${/"message":"([^"]*)/.exec(failure)?.[1] ?? ""}`;
  for (const [kind, { length }] of Map.groupBy(failures, kindOf)) say(`    ${length} x ${kind}`);
}

async function main(): Promise<string[]> {
  const names = args.text("faults")?.split(",") ?? Object.keys(SCENARIOS);
  const unknown = names.find((name) => !(name in SCENARIOS));
  if (unknown !== undefined) return [`there is no fault "${unknown}"`];
  const machine = new Machine();
  machine.hosts = [`127.0.0.1 localhost ${hostname()}`];
  machine.resolver = [`nameserver ${NAME_SERVER}`];
  const zone = Object.fromEntries(HOSTS.map((host) => [`A ${host}`, ["127.0.0.1"]]));
  const dns = await serveDns(zone, NAME_SERVER);
  const shell = new Shell();
  say(`${server}, in ${shell.dir}`);
  await makeCertificates(shell, HOSTS);
  const ports = await Promise.all(HOSTS.map(() => freePort()));
  const cluster = await startCluster(shell, ports);
  const members = HOSTS.map((name, i) => ({ name, send: httpsTo(ports[i]!, shell) }));
  const endpoints = HOSTS.map((host, i) => `https://${host}:${ports[i]}`);
  const kubernetes = new Kubernetes(shell, await freePort(), endpoints);
  await kubernetes.startClients();
  const problems: string[] = [];
  for (const { title, objectBytes, begin } of names.map((name) => SCENARIOS[name]!)) {
    kubernetes.paddingBytes = objectBytes;
    await kubernetes.assertNothingLost(members);
    const leader = await cluster.leader();
    const from = performance.now();
    const heal = await begin(leader, dns);
    await sleep(faultMs);
    const until = performance.now();
    await heal();
    await cluster.serving();
    await kubernetes.assertNothingLost(members);
    await equalHashes(cluster);
    const writes = kubernetes.writes.filter(({ endedAt }) => endedAt > from);
    const gapMs = Math.round(longestGapMs(kubernetes.writes, from, until));
    say(`${title}: nothing lost; each writer went on within ${gapMs} ms`);
    report(writes, until);
    if (gapMs > GAP_MS_MAX) problems.push(`${title}: a writer had no success for ${gapMs} ms`);
  }
  await kubernetes.stop();
  await cluster.stop();
  if (problems.length === 0) rmSync(shell.dir, { recursive: true });
  else writeFileSync(join(shell.dir, "members.log"), cluster.logs(Infinity));
  return blame([server], problems);
}

needProgram("strace");
if (!isWithin()) process.exit(runWithin() ?? skip("this user can make no networks"));
await runCommand("kubernetes", main);

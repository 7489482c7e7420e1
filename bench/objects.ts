/**
 * Measures quord beside real etcd with a store as Kubernetes keeps it: objects in 200 namespaces,
 * through Go's client. `tools/interop/etcd/objects/loads.go` has the loads.
 *
 *   npm run bench -- objects [--size 4096] [--count N] [--members 1] [--tls yes] [--rounds 3]
 *                            [--only REGEXP] [--quick]
 *
 * The count is 100,000, or as many objects as make 400 MB. A run of all loads writes its section of
 * docs/reference/benchmarks-objects.md. --quick is one round that writes nothing.
 */
import { statSync } from "node:fs";
import { join } from "node:path";
import { type Kind, needPeer } from "../test/lib/binaries.ts";
import { Cluster } from "../test/lib/cluster/cluster.ts";
import { readArguments } from "../test/lib/cluster/command.ts";
import { cpuSeconds } from "../test/lib/cpu.ts";
import { median } from "../test/lib/figures.ts";
import { memoryMib } from "../test/lib/memory.ts";
import { Pki } from "../test/lib/pki.ts";
import { freePort, run } from "../test/lib/processes.ts";
import { OBJECTS_PAGE, writeSection } from "./lib/sections.ts";

/** In the order in which they run. */
const LOADS: Readonly<Record<string, string>> = {
  create: "create",
  update: "update 30 %, with 200 watchers",
  "catch-up": "200 watchers catch up over these updates",
  get: "get at random",
  "list-namespaces": "list each namespace",
  "list-500": "list all, in pages of 500",
  "list-10000": "list all, in pages of 10,000 or 64 MiB",
  "list-json": "list each namespace, JSON",
  snapshot: "save a snapshot",
  hash: "HashKV",
  "put-large": "put 200 values of 1 MB",
  "get-large": "get 400 values of 1 MB",
  txns: "400 transactions of 128 puts",
  "put-alone": "one client's puts",
  renew: "30,000 renewals of leases at each member",
  "connect-grpc": "a new connection for each get, gRPC",
  "connect-json": "a new connection for each get, JSON",
  burst: "list all three times, then update 20 %",
  calm: "longest put in the 15 s after full lists and a burst",
  clear: "delete all, compact and defragment",
};
/** Loads that must run before another one. */
const NEEDS: Readonly<Record<string, string>> = {
  "catch-up": "update",
  "get-large": "put-large",
  calm: "burst",
};

/** The figure of `calm` is the time of one put, so it needs milliseconds. */
const digitsOf = (load: string): number => (load === "calm" ? 3 : 2);

interface Sample {
  readonly seconds: number;
  /** The CPU time of all members together. */
  readonly cpuSeconds: number;
}

interface Round {
  readonly samples: ReadonlyMap<string, Sample>;
  readonly peakMib: number;
  /** The length of the longest page file, once the objects are created. */
  readonly fileMib: number;
}

const given = readArguments(["size", "count", "members", "tls", "rounds", "only"]);
const size = Number(given.text("size") ?? 4096);
const count = Number(given.text("count") ?? Math.min(100_000, Math.round(409.6e6 / size)));
const members = Number(given.text("members") ?? 1);
const rounds = given.number("rounds", { full: 3, quick: 1 });
const pki = given.text("tls") === undefined ? undefined : new Pki("rsa");
for (const name of ["server", "client"]) pki?.issue(name, { key: "rsa" });
const chosen = Object.keys(LOADS).filter((name) => new RegExp(given.text("only") ?? "").test(name));
const loads = Object.keys(LOADS).filter(
  (name) => name === "create" || chosen.some((one) => one === name || NEEDS[one] === name),
);

/** With TLS, each member gets a second port: the cluster's own checks use the plain one. */
async function start(kind: Kind): Promise<{ cluster: Cluster; urls: string[] }> {
  const programs = Array.from({ length: members }, () => kind);
  const flags = [`--quota-backend-bytes=${32 * 2 ** 30}`, ...(pki?.serverFlags("server") ?? [])];
  const secure: string[] = [];
  while (pki && secure.length < members) secure.push(`https://127.0.0.1:${await freePort()}`);
  const cluster = await Cluster.start({ programs, flags, node: (i) => ({ secureUrl: secure[i] }) });
  const urls = pki ? secure : cluster.nodes.map(({ endpoint }) => `http://${endpoint}`);
  return { cluster, urls };
}

async function round(kind: Kind): Promise<Round> {
  const { cluster, urls } = await start(kind);
  const cpu = (): number => cluster.nodes.reduce((sum, { pid }) => sum + cpuSeconds(pid), 0);
  const flags = [`--endpoints=${urls.join(",")}`, `--size=${size}`, `--count=${count}`];
  flags.push(...(pki?.clientFlags("client") ?? []));
  const samples = new Map<string, Sample>();
  let fileMib = 0;
  for (const load of loads) {
    const before = cpu();
    const ran = await run(needPeer("objects"), [...flags, load], { timeoutMs: 1_800_000 });
    if (ran.code !== 0) throw new Error(`${kind}, ${load}: ${ran.stderr}\n${cluster.logs()}`);
    const sample = { seconds: Number(ran.stdout), cpuSeconds: cpu() - before };
    samples.set(load, sample);
    const figures = `${sample.seconds.toFixed(digitsOf(load))} s, CPU ${sample.cpuSeconds.toFixed(2)} s`;
    console.log(`${kind.padEnd(6)} ${load.padEnd(16)} ${figures}`);
    if (load === "create") fileMib = Math.max(...cluster.nodes.map(({ dir }) => pageFileMib(dir)));
  }
  const peakMib = Math.max(...cluster.nodes.map(({ pid }) => memoryMib(pid).peak));
  await cluster.stop();
  return { samples, peakMib, fileMib };
}

function pageFileMib(dataDir: string): number {
  return statSync(join(dataDir, "member/snap/db")).size / 2 ** 20;
}

function report(results: Readonly<Record<Kind, readonly Round[]>>): string {
  const cells = (figure: (round: Round) => number, digits: number): string => {
    const [ours, theirs] = [median(results.quord.map(figure)), median(results.etcd.map(figure))];
    return `${ours.toFixed(digits)} / ${theirs.toFixed(digits)} | ${(ours / theirs).toFixed(2)}`;
  };
  const rows = loads.map((load) => {
    const time = cells(({ samples }) => samples.get(load)!.seconds, digitsOf(load));
    const cpu = cells(({ samples }) => samples.get(load)!.cpuSeconds, 2);
    return `| ${LOADS[load]} | ${time} | ${cpu} |`;
  });
  return [
    "| load | seconds, quord / etcd | ratio | CPU seconds | ratio |",
    "| --- | --- | --- | --- | --- |",
    ...rows,
    `| peak memory of a member, MiB | ${cells(({ peakMib }) => peakMib, 0)} | | |`,
    `| page file after the creation, MiB | ${cells(({ fileMib }) => fileMib, 0)} | | |`,
  ].join("\n");
}

const results: Record<Kind, Round[]> = { quord: [], etcd: [] };
for (let number = 0; number < rounds; number++) {
  const kinds: Kind[] = number % 2 === 0 ? ["quord", "etcd"] : ["etcd", "quord"];
  for (const kind of kinds) results[kind].push(await round(kind));
}
console.log(`\n${report(results)}`);
if (!given.isQuick && given.text("only") === undefined) {
  const what = `${count.toLocaleString("en")} objects of ${size.toLocaleString("en")} bytes`;
  const heading = `${what}, ${members} member${members > 1 ? "s" : ""}${pki ? ", TLS" : ""}`;
  const command = ["npm run bench -- objects", ...process.argv.slice(2)].join(" ");
  const basis = rounds === 1 ? "one round" : `medians of ${rounds} rounds`;
  const body = `Written by \`${command}\`; ${basis}.\n\n${report(results)}`;
  writeSection(heading, body, OBJECTS_PAGE);
}

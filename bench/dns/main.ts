/**
 * CPU time of a DNS query: the agent beside Consul, and beside CoreDNS on etcd. The rivals come
 * from conda-forge. All run in a network of their own, which needs root.
 *
 *   npm run bench -- dns [--quick] [--rounds N]
 *
 * Exits with 1 if the agent needs more than a third of the time of a rival without its cache, or
 * more than 80 MiB.
 */
import { connect } from "../../src/client/sdk/index.ts";
import { readArguments, runCommand, say, skip } from "../../test/lib/cluster/command.ts";
import { median } from "../../test/lib/figures.ts";
import { isWithin, must, runWithin } from "../../test/lib/machine.ts";
import { memoryMib } from "../../test/lib/memory.ts";
import { startMember } from "../../test/lib/processes.ts";
import { needProgram } from "../../test/lib/system-programs.ts";
import { CORES, table, times } from "../lib/report.ts";
import { ask, type Cost, queries } from "./queries.ts";
import {
  fillStore,
  install,
  INSTANCES,
  type NameServer,
  startAgent,
  startConsul,
  startCoreDns,
  VERSIONS,
} from "./servers.ts";

const SHARE_MAX = 1 / 3;
const MIB_MAX = 80;

const given = readArguments(["rounds"]);
const ROUNDS = given.number("rounds", { full: 3, quick: 1 });
const SECONDS = given.isQuick ? 1 : 3;
needProgram("dnsperf");
const [CONSUL, COREDNS] = [install("consul"), install("coredns")];
if (!isWithin()) process.exit(runWithin() ?? skip("this user can make no networks"));

interface Load {
  readonly name: string;
  /** For dnsperf. */
  readonly args: readonly string[];
}

/** At a low rate a server sleeps between queries, so each of them costs more. */
const LOADS: readonly Load[] = [
  { name: "A", args: queries("A") },
  { name: "SRV", args: queries("SRV") },
  { name: "A, 1,000 a second", args: [...queries("A"), "-Q", "1000"] },
];

/**
 * The median cost of each server for one load. The order of the servers rotates with each round.
 */
async function compare(servers: readonly NameServer[], load: Load): Promise<Cost[]> {
  // Warms up the caches and the JIT compilers.
  for (const server of servers) await ask(server, [...load.args, "-n", "1"]);
  const costs = new Map(servers.map((server) => [server, [] as Cost[]]));
  for (let round = 0; round < ROUNDS; round++) {
    for (const server of round % 2 === 0 ? servers : servers.toReversed()) {
      costs.get(server)!.push(await ask(server, [...load.args, "-l", String(SECONDS)]));
    }
  }
  say(`measured ${load.name}`);
  return [...costs.values()].map((rounds) => ({
    own: median(rounds.map(({ own }) => own)),
    store: median(rounds.map(({ store }) => store)),
  }));
}

/** The agent first, then the two rivals that it is judged by. */
async function startAll(): Promise<NameServer[]> {
  must("ip link set dev lo up");
  const etcd = await startMember("etcd");
  await using client = connect({ endpoints: etcd.endpoint, timeoutMs: 60_000 });
  await fillStore(client);
  const consul = { program: CONSUL, name: `Consul ${VERSIONS.consul}` };
  const coreDns = { program: COREDNS, name: `CoreDNS ${VERSIONS.coredns}` };
  return [
    await startAgent(etcd, 8600),
    await startConsul({ ...consul, port: 8610, hasCache: false }),
    await startCoreDns({ ...coreDns, port: 8620, hasCache: false }, etcd),
    await startConsul({ ...consul, name: "Consul, `use_cache`", port: 8630, hasCache: true }),
    await startCoreDns({ ...coreDns, name: "CoreDNS, `cache`", port: 8640, hasCache: true }, etcd),
  ];
}

function section(servers: readonly NameServer[], costs: readonly (readonly Cost[])[]): string {
  const rows = servers.map(({ name, pid }, i) => {
    const cells = costs.map((ofLoad) => {
      const { own, store } = ofLoad[i]!;
      const ofStore = store >= own / 5 ? ` + ${store.toFixed(0)}` : "";
      return `${own.toFixed(1)}${ofStore}${i === 0 ? "" : ` (${times(ofLoad[0]!.own / own)})`}`;
    });
    return [name, ...cells, memoryMib(pid).peak.toFixed(0)];
  });
  return `dnsperf asks over UDP with EDNS, 20 queries at a
time, for 1,000 services of ${INSTANCES} instances. All share ${CORES}.
The agent and CoreDNS use the same etcd 3.7.3; Consul is one server in memory. Both rivals are the
newest builds of conda-forge, and years old.

The figures are µs of CPU time for a query, medians of ${ROUNDS} alternating rounds of ${SECONDS} s.
The number after "+" is etcd's time, where that adds a fifth or more. The brackets have the agent's time
divided by the rival's, without etcd's. At 1,000 a second, waking the process is most of the agent's cost. On
a virtual machine that wakes slowly, the agent then needs about half of a rival's time.

${table(["server", ...LOADS.map(({ name }) => name), "peak memory, MiB"], rows)}`;
}

await runCommand("dns", async () => {
  const servers = await startAll();
  const costs: Cost[][] = [];
  for (const load of LOADS) costs.push(await compare(servers, load));
  console.log(section(servers, costs));
  const { peak } = memoryMib(servers[0]!.pid);
  const problems = peak > MIB_MAX ? [`the agent has held ${peak.toFixed(1)} MiB`] : [];
  for (const [i, [agent, consul, coreDns]] of costs.entries()) {
    const share = agent!.own / Math.min(consul!.own, coreDns!.own);
    if (share > SHARE_MAX) problems.push(`${LOADS[i]!.name}: ${times(share)} of a rival's time`);
  }
  return problems;
});

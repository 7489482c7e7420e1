/**
 * Measures quord's grpc-proxy beside etcd's, both in front of one member of quord.
 *
 *   npm run bench -- proxy [--rounds 5] [--quick]
 */
import { readArguments } from "../test/lib/cluster/command.ts";
import { ctlProgram } from "../test/lib/binaries.ts";
import { run, startMember } from "../test/lib/processes.ts";
import { startProxy } from "../test/lib/proxy.ts";
import { LOADS, READ_KEY } from "./lib/loads.ts";
import { CORES, comparisonTable } from "./lib/report.ts";
import { measure, samplesIn, type Series, warmUp } from "./lib/series.ts";

const SECONDS = 2;
const loads = [LOADS["put-100"], LOADS.linearizable, LOADS.serializable];
const given = readArguments(["rounds"]);
const rounds = given.number("rounds", { full: 5, quick: 1 });

const member = await startMember("quord");
await run(ctlProgram("quord"), ["--endpoints", member.endpoint, "put", READ_KEY, "v".repeat(256)]);
const all: Series[] = [];
for (const kind of ["quord", "etcd"] as const) {
  const { endpoint, pid } = await startProxy("grpc-proxy", [member.endpoint], { kind });
  const target = { endpoints: [endpoint], pids: [pid] };
  for (const load of loads)
    all.push(await warmUp(kind, { ...load, warmup: 30_000 }, target, SECONDS));
}
await measure(all, rounds);
const section = `The grpc-proxies of quord and of etcd 3.7.3 in turn, in front of one member of quord.
CPU time is the proxy's alone. Generator, proxy and member share ${CORES}.
Medians over ${rounds} rounds of about ${SECONDS} s.

${comparisonTable(loads, samplesIn(all))}`;
console.log(`\n${section}`);
process.exit(0);

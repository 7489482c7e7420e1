/**
 * `npm run bench -- starved [--cores 0.1,0.04] [--seconds 30]`: failed calls and latencies of three
 * new members that each get only this part of a core, beside etcd. They carry the traffic of a
 * small Kubernetes cluster with TLS: about 40 calls a second, and a list. The limits keep the
 * machine nearly idle, so all clusters run at once.
 */
import assert from "node:assert/strict";
import { parseArgs } from "node:util";
import type { Kind } from "../test/lib/binaries.ts";
import { CORES, table } from "./lib/report.ts";
import { prepareTraffic, type Traffic } from "./lib/traffic.ts";

const PODS = 5000;

const { values } = parseArgs({
  options: {
    cores: { type: "string", default: "0.1,0.04" },
    seconds: { type: "string", default: "30" },
  },
});

interface Trial {
  readonly kind: Kind;
  readonly cores: number;
  readonly traffic: Traffic;
}

async function measure({ kind, cores, traffic }: Trial): Promise<string[]> {
  const name = `${cores} cores, ${kind}`;
  for (const member of traffic.members)
    assert.ok(member.limitCpu(cores), "a limit of CPU needs root");
  try {
    const { failedCalls, medianMs, p99Ms } = await traffic.run(Number(values.seconds));
    return [name, ...[failedCalls, medianMs, p99Ms].map((figure) => figure.toFixed(0))];
  } catch (error) {
    console.error(`${name}: ${error}`);
    process.exitCode = 1;
    return [name, "the load gave up", "", ""];
  }
}

const trials: Trial[] = [];
try {
  for (const cores of values.cores.split(",").map(Number)) {
    for (const kind of ["quord", "etcd"] as const) {
      trials.push({ kind, cores, traffic: await prepareTraffic(kind, PODS) });
    }
  }
  const rows = await Promise.all(trials.map(measure));
  console.log(table(["each member", "failed calls", "p50 ms", "p99 ms"], rows));
  console.log(`\n${values.seconds} s on ${CORES}`);
} finally {
  await Promise.all(trials.map(({ traffic }) => traffic.stop()));
}
process.exit();

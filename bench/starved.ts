/**
 * `npm run bench -- starved [--cores 0.25,0.1] [--seconds 30]`: failed calls and latencies of three
 * new members that each get only this part of a core, beside etcd. They get 40 calls a second over
 * TLS, in the mix of a Kubernetes API server. The limits keep the machine nearly idle, so all
 * clusters run at once.
 */
import assert from "node:assert/strict";
import { parseArgs } from "node:util";
import type { Kind } from "../test/lib/binaries.ts";
import { Pki } from "../test/lib/pki.ts";
import { type Driver, startDriver } from "./everyday/driver.ts";
import { type Pod, startPods } from "./lib/pods.ts";
import { CORES, table } from "./lib/report.ts";

const RATE = 40;

const { values } = parseArgs({
  options: {
    cores: { type: "string", default: "0.25,0.1" },
    seconds: { type: "string", default: "30" },
  },
});

interface Trial {
  readonly kind: Kind;
  readonly cores: number;
  readonly members: readonly Pod[];
  readonly driver: Driver;
}

async function start(kind: Kind, cores: number): Promise<Trial> {
  const pki = new Pki();
  pki.issue("client");
  const members = await startPods(kind, { pki });
  const urls = members.map(({ url }) => url);
  const driver = startDriver({ urls, flags: pki.clientFlags("client") }, RATE);
  // The first step fills the store, which must not happen under the limit.
  await driver.take({ kind: "traffic", seconds: 0 });
  return { kind, cores, members, driver };
}

async function measure({ kind, cores, members, driver }: Trial): Promise<string[]> {
  const name = `${cores} cores, ${kind}`;
  for (const member of members) assert.ok(member.limitCpu(cores), "a limit of CPU needs root");
  try {
    const seconds = Number(values.seconds);
    const { failedCalls, medianMs, p99Ms } = await driver.take({ kind: "traffic", seconds });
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
    for (const kind of ["quord", "etcd"] as const) trials.push(await start(kind, cores));
  }
  const rows = await Promise.all(trials.map(measure));
  console.log(table(["each member", "failed calls", "p50 ms", "p99 ms"], rows));
  console.log(`\n${values.seconds} s on ${CORES}`);
} finally {
  for (const { driver } of trials) driver.stop();
  await Promise.all(trials.flatMap(({ members }) => members.map((member) => member.stop())));
}
process.exit();

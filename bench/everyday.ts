/**
 * The traffic of a small Kubernetes cluster, for long enough that V8 has compiled what it will.
 * quord and etcd run at the same time, because rounds in turn differ by more than they do.
 *
 *   npm run bench -- everyday [--pods 10000] [--minutes 30]
 */
import assert from "node:assert/strict";
import { parseArgs } from "node:util";
import { cpuSeconds } from "../test/lib/cpu.ts";
import { CORES, table, times } from "./lib/report.ts";
import { type Latencies, prepareTraffic, type Traffic } from "./lib/traffic.ts";

const WARM_UP_MINUTES = 4;

const { values: flags } = parseArgs({
  options: {
    pods: { type: "string", default: "10000" },
    minutes: { type: "string", default: "30" },
  },
});
const [pods, minutes] = [Number(flags.pods), Number(flags.minutes)];
assert.ok(minutes > WARM_UP_MINUTES, `--minutes must be above ${WARM_UP_MINUTES}`);

type Figures = Latencies & { readonly cpuSeconds: number };

async function measure({ members, run }: Traffic, seconds: number): Promise<Figures> {
  const cpu = (): number => members.reduce((sum, { pid }) => sum + cpuSeconds(pid), 0);
  const before = cpu();
  const latencies = await run(seconds);
  return { ...latencies, cpuSeconds: cpu() - before };
}

const quord = await prepareTraffic("quord", pods);
const etcd = await prepareTraffic("etcd", pods);

async function compare(firstMinute: number, lastMinute: number): Promise<string[]> {
  const seconds = (lastMinute - firstMinute + 1) * 60;
  const [ours, theirs] = await Promise.all([measure(quord, seconds), measure(etcd, seconds)]);
  const both = (name: keyof Figures, digits = 1): string =>
    `${ours[name].toFixed(digits)} / ${theirs[name].toFixed(digits)}`;
  return [
    `${firstMinute} to ${lastMinute}`,
    both("cpuSeconds"),
    times(ours.cpuSeconds / theirs.cpuSeconds),
    both("medianMs"),
    both("p99Ms"),
    both("failedCalls", 0),
  ];
}

const rows = [await compare(1, WARM_UP_MINUTES), await compare(WARM_UP_MINUTES + 1, minutes)];
console.log(`${pods} pods on ${CORES}, quord / etcd\n`);
console.log(table(["minutes", "CPU time, s", "ratio", "median, ms", "p99, ms", "failed"], rows));
await Promise.all([quord.stop(), etcd.stop()]);

/** The traffic of a small Kubernetes cluster: while V8 compiles the code, and afterwards. */
import { cpuSeconds } from "../../test/lib/cpu.ts";
import { prepareTraffic, type Traffic } from "../lib/traffic.ts";
import type { Measure } from "./compare.ts";
import type { Values } from "./results.ts";

const PODS = 1000;
const PERIOD_SECONDS = 240;

export const everyday: Measure = async (kind, scale) => {
  const traffic = await prepareTraffic(kind, PODS);
  const early = await period(traffic, PERIOD_SECONDS * scale);
  const later = await period(traffic, PERIOD_SECONDS * scale);
  await traffic.stop();
  return { early, later };
};

async function period({ members, run }: Traffic, seconds: number): Promise<Values> {
  const cpu = (): number => members.reduce((sum, { pid }) => sum + cpuSeconds(pid), 0);
  const before = cpu();
  const { medianMs, p99Ms, failedCalls } = await run(seconds);
  return { medianMs, p99Ms, failedCalls, cpuSeconds: cpu() - before };
}

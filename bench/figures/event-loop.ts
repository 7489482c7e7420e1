/** How much of its one thread a member needs for the largest cluster that Kubernetes supports. */
import { cpuSeconds } from "../../test/lib/cpu.ts";
import { prepareTraffic } from "../lib/traffic.ts";
import { eventLoopSecondsOf, growthOf } from "../lib/usage.ts";
import type { Measure } from "./compare.ts";

/** The traffic has 20 pods on each node. */
const PODS = 5000 * 20;
/** Whole minutes, since each has one list and one compaction. */
const WARM_UP_SECONDS = 60;
const SECONDS = 180;

export const eventLoop: Measure = async (kind, scale) => {
  const { members, run, stop } = await prepareTraffic(kind, PODS * scale);
  await run(WARM_UP_SECONDS * scale);
  const seconds = SECONDS * scale;
  /** Returns a function that tells the largest growth at any member, in percent of the run. */
  const largestShareOf = (counter: (pid: number) => number): (() => number) => {
    const growth = growthOf(members, counter);
    return () => (100 * Math.max(...growth())) / seconds;
  };
  const loop = largestShareOf(eventLoopSecondsOf);
  const member = largestShareOf(cpuSeconds);
  const { medianMs, p99Ms, failedCalls } = await run(seconds);
  const traffic = { medianMs, p99Ms, failedCalls, loopPercent: loop(), memberPercent: member() };
  await stop();
  return { traffic };
};

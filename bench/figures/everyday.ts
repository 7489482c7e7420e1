/** Warm members under light load. Both programs run at once, since turns differ more than they do. */
import { measureCost, perWrite, type Sample } from "../everyday/measure/cost.ts";
import type { Contender } from "../everyday/sides.ts";
import type { Part } from "./compare.ts";
import type { Round } from "./results.ts";

const BOTH: readonly Contender[] = [
  { name: "quord", program: "quord" },
  { name: "etcd", program: "etcd" },
];

const RATE = 8;
/** As many calls as ten minutes bring. */
const WARM_CALLS = RATE * 600;
const SETTLE_SECONDS = 10;
/** This is enough for a median and a CPU time, but not for a p99. */
const SECONDS = 30;

export const everyday: Part["measure"] = async (scale) => {
  const samples = await measureCost(BOTH, {
    rate: RATE,
    warmCalls: Math.ceil(WARM_CALLS * scale),
    settleSeconds: Math.ceil(SETTLE_SECONDS * scale),
    seconds: Math.ceil(SECONDS * scale),
  });
  const [quord, etcd] = samples.flat().map(roundOf);
  return { quord: quord!, rival: etcd! };
};

function roundOf(sample: Sample): Round {
  return {
    "rate-8": {
      medianMs: sample.medianMs,
      failedCalls: sample.failedCalls,
      cpuMsPerSecond: sample.cpuMs / sample.seconds,
      memoryMib: Math.max(...sample.memory.map(({ rss }) => rss)),
      writtenKib: perWrite(sample, "writtenKib"),
    },
  };
}

/** The published figures of `../everyday/`, which runs warm members of both programs together. */
import { median } from "../../test/lib/figures.ts";
import { rateOf } from "../everyday/driver.ts";
import { COST, measureCost, perWrite } from "../everyday/measure/cost.ts";
import { type Disk, DISKS, measureDisks } from "../everyday/measure/disks.ts";
import { LONE, measureLone } from "../everyday/measure/lone.ts";
import type { Contender } from "../everyday/sides.ts";
import type { MeasureBoth } from "./compare.ts";
import type { LoadName } from "./labels.ts";

const BOTH: readonly Contender[] = [
  { name: "quord", program: "quord" },
  { name: "etcd", program: "etcd" },
];

const CHEAP_DISKS: readonly Disk<LoadName>[] = [
  { label: "iops-100", limits: { iops: 100 } },
  { label: "iops-300", limits: { iops: 300 } },
  { label: "flush-10ms", limits: { flushMs: 10 } },
];

export const warmMembers: MeasureBoth = async function* (scale) {
  for (const rate of COST.rates) {
    const samples = await measureCost(BOTH, {
      rate,
      warmCalls: Math.ceil(rate * COST.warmSeconds * scale),
      settleSeconds: COST.settleSeconds * scale,
      seconds: COST.seconds * scale,
    });
    const values = samples.flat().map((sample) => ({
      medianMs: sample.medianMs,
      p99Ms: sample.p99Ms,
      failedCalls: sample.failedCalls,
      cpuMsPerSecond: sample.cpuMs / sample.seconds,
      memoryMib: Math.max(...sample.memory.map(({ rss }) => rss)),
      blockWrites: perWrite(sample, "blockWrites"),
      flushes: perWrite(sample, "flushes"),
      writtenKib: perWrite(sample, "writtenKib"),
    }));
    yield [`rate-${rate}`, values];
  }
};

export const cheapDisks: MeasureBoth = async function* (scale) {
  const plan = {
    ...DISKS,
    warmCalls: Math.ceil(DISKS.warmCalls * scale),
    seconds: DISKS.seconds * scale,
    runUpSeconds: DISKS.runUpSeconds * scale,
    flatOutSeconds: DISKS.flatOutSeconds * scale,
  };
  for await (const [load, samples] of measureDisks(BOTH, CHEAP_DISKS, plan)) {
    const values = samples.flat().map(({ paced, flatOut }) => ({
      perSecond: rateOf(flatOut),
      medianMs: paced.medianMs,
      p99Ms: paced.p99Ms,
      failedCalls: paced.failedCalls + flatOut.failedCalls,
    }));
    yield [load, values];
  }
};

export const loneClient: MeasureBoth = async function* (scale) {
  const plan = {
    ...LONE,
    warmCalls: Math.ceil(LONE.warmCalls * scale),
    rounds: Math.ceil(LONE.rounds * scale),
  };
  for await (const [{ kind, at }, samples] of measureLone(BOTH, plan)) {
    yield [`${kind}-at-${at}`, samples.map((own) => ({ perSecond: median(own.map(rateOf)) }))];
  }
};

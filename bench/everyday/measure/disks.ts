/** Latencies and the highest steady rate on cheap disks, which `../throttle.ts` defines. */
import { existsSync } from "node:fs";
import { Maintenance } from "../../../test/lib/api.ts";
import { say, skip } from "../../../test/lib/cluster/command.ts";
import type { Outcome } from "../driver.ts";
import { type Contender, type Side, startSides, stopSides, together } from "../sides.ts";
import { SlowDisks } from "../slow-disks.ts";
import { countThreads, type ThreadWork } from "../threads.ts";
import type { Limits } from "../throttle.ts";

/** The default sizes. */
export const DISKS = {
  rate: 40,
  warmCalls: 3000,
  seconds: 60,
  callers: 64,
  /** These seconds fill the members' buffers, and are not counted. */
  runUpSeconds: 5,
  /** These span several commits of the database. */
  flatOutSeconds: 15,
} as const;

export type Plan = Readonly<Record<keyof typeof DISKS, number>>;

export interface Disk<Label> {
  readonly label: Label;
  readonly limits: Limits;
}

export interface Sample {
  readonly paced: Outcome;
  readonly flatOut: Outcome & ThreadWork;
}

/** For each disk, yields a list with one sample for each contender. */
export async function* measureDisks<Label>(
  contenders: readonly Contender[],
  disks: readonly Disk<Label>[],
  plan: Plan,
): AsyncGenerator<[Label, Sample[][]]> {
  if (!existsSync("/dev/fuse")) skip("slow disks need FUSE");
  const { rate, warmCalls } = plan;
  const slow = new SlowDisks();
  const sides = await startSides(contenders, { rate, beforeMount: (volume) => slow.add(volume) });
  await together(sides, { kind: "mix", calls: warmCalls });
  for (const { label, limits } of disks) {
    await prepare(sides, rate);
    say(`measuring ${label}`);
    slow.limit(limits);
    const samples = await measure(sides, plan);
    slow.limit({});
    yield [label, samples];
  }
  await stopSides(sides);
}

/** Leaves a compact store, with the revisions of one minute for the next compaction. */
async function prepare(sides: readonly Side[], rate: number): Promise<void> {
  await together(sides, { kind: "forget" });
  // Otherwise quord would shrink its file on the slow disk, during the measurement.
  const nodes = sides.flatMap(({ cluster }) => cluster.nodes);
  for (const { client } of nodes) await client.call(Maintenance.method.defragment, {});
  await together(sides, { kind: "mix", calls: 60 * rate, callers: 16 });
  await together(sides, { kind: "traffic", seconds: 2 });
  for (const volume of sides.flatMap(({ volumes }) => volumes)) volume.sync();
}

async function measure(sides: readonly Side[], plan: Plan): Promise<Sample[][]> {
  const { seconds, callers, runUpSeconds, flatOutSeconds } = plan;
  const paced = await together(sides, { kind: "traffic", seconds });
  const samples = sides.map(async ({ cluster, driver }, at) => {
    await driver.take({ kind: "mix", callers, seconds: runUpSeconds });
    const threadWork = countThreads(cluster);
    const flatOut = await driver.take({ kind: "mix", callers, seconds: flatOutSeconds });
    return [{ paced: paced[at]!, flatOut: { ...flatOut, ...threadWork() } }];
  });
  return Promise.all(samples);
}

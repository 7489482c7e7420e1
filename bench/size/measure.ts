/** A large store of objects of 4 KiB. A writer sends 100 puts a second during each of its steps. */
import { statfsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Kind } from "../../test/lib/binaries.ts";
import { say } from "../../test/lib/cluster/command.ts";
import { cpuSeconds } from "../../test/lib/cpu.ts";
import { quantile } from "../../test/lib/figures.ts";
import { memoryMib, resetPeak } from "../../test/lib/memory.ts";
import { dropDir, freshDir } from "../../test/lib/processes.ts";
import { startPuts } from "../lib/puts.ts";
import { secondsOf } from "../lib/usage.ts";
import type { LoadName } from "../figures/labels.ts";
import type { Measure } from "../figures/compare.ts";
import type { Round, Values } from "../figures/results.ts";
import { type Step, STEPS } from "./steps.ts";
import { Store } from "./store.ts";

interface Setup {
  /** The size of all values together. */
  readonly gb: number;
  /** The default is all steps, some of which need features that etcd lacks. */
  readonly steps?: readonly LoadName[];
}

export const QUICK_GB = 0.016;
const OBJECTS_PER_GB = 250_000;
/** The disk that a member takes for each GB of values, with its history and its log. */
const DISK_PER_GB: Readonly<Record<Kind, number>> = { quord: 1.3, etcd: 1.7 };
/** The disk holds the member, a backup's temporary copy, and its compressed one. */
const COPIES = 2.5;
const WRITER = { prefix: "/steady/", valueBytes: 256, keys: 100, perSecond: 100 };
const CALM_DISK = { fromGb: 1, forMs: 3000, writeMs: 50, waitMsMax: 90_000 };

export function largeStore(setup: Setup): Measure {
  return async (kind, scale) => {
    const gb = scale < 1 ? QUICK_GB : setup.gb;
    const folder = freshDir();
    checkSpace(folder, gb * DISK_PER_GB[kind] * COPIES);
    const store = await Store.open(kind, Math.round(gb * OBJECTS_PER_GB), folder);
    const round: Round = { file: { fileGb: Number((await store.status()).dbSize) / 1e9 } };
    for (const step of STEPS.filter(({ name }) => setup.steps?.includes(name) ?? true)) {
      await step.prepare?.(store);
      if (gb >= CALM_DISK.fromGb) await untilDiskIsCalm(store.folder);
      round[step.name] = await (step.isOffline ? offline(step, store) : online(step, store));
      say(`${kind}: ${step.name} ${JSON.stringify(round[step.name])}`);
    }
    await store.checkCount();
    await store.close();
    dropDir(folder);
    return round;
  };
}

function checkSpace(folder: string, neededGb: number): void {
  const { bavail, bsize } = statfsSync(folder);
  if (bavail * bsize < neededGb * 1e9) {
    throw new Error(`${folder} needs ${Math.ceil(neededGb)} GB; TMPDIR chooses another disk`);
  }
}

/** Waits until no write has been slow for a while: deleting a large file keeps some disks busy. */
async function untilDiskIsCalm(folder: string): Promise<void> {
  let calmSince = performance.now();
  for (const end = calmSince + CALM_DISK.waitMsMax; performance.now() < end; await sleep(20)) {
    const begun = performance.now();
    if (begun - calmSince > CALM_DISK.forMs) return;
    writeFileSync(join(folder, "probe"), "probe", { flush: true });
    if (performance.now() - begun > CALM_DISK.writeMs) calmSince = performance.now();
  }
  say("the disk is still busy, so the next step may be slower than usual");
}

async function offline(step: Step, store: Store): Promise<Values> {
  const seconds = await secondsOf(() => step.run(store));
  const { pid } = store.member;
  const { peak, anonymous } = memoryMib(pid);
  return { seconds, cpuSeconds: cpuSeconds(pid), memoryMib: peak, heldMib: anonymous };
}

async function online(step: Step, store: Store): Promise<Values> {
  const { pid } = store.member;
  resetPeak(pid);
  const [{ raftTerm }, cpuBefore] = [await store.status(), cpuSeconds(pid)];
  const writer = await startPuts({ endpoint: store.endpoint, ...WRITER, mayTimeOut: true });
  const seconds = await secondsOf(() => step.run(store));
  const longestPutMs = quantile((await writer.stop()).latenciesMs, 1);
  if ((await store.status()).raftTerm !== raftTerm) say(`an election came during ${step.name}`);
  const used = { cpuSeconds: cpuSeconds(pid) - cpuBefore, memoryMib: memoryMib(pid).peak };
  return { seconds, longestPutMs, ...used };
}

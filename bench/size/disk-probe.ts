/**
 * Makes small synced writes to a file of its own, as a log does, in a thread of its own. No put can
 * be faster than such a write. A slow one shows that the disk held up a put, but not why: the
 * member's own reads and writes may have kept the disk busy.
 */
import { once } from "node:events";
import { closeSync, constants, openSync, rmSync, writeSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { isMainThread, parentPort, Worker, workerData } from "node:worker_threads";

/** A write that took `ms`, from `atMs` of Unix time on. */
export interface Write {
  readonly atMs: number;
  readonly ms: number;
}

const FILE_BYTES = 1024 * 1024;
const RECORD_BYTES = 512;
const PAUSE_MS = 20;
const CALM = { forMs: 3000, writeMs: 50, triesMax: 30 };

/** Begins the writes in `folder`. `stop` resolves with all of them. */
export async function startDiskProbe(folder: string): Promise<{ stop(): Promise<Write[]> }> {
  const worker = new Worker(new URL(import.meta.url), { workerData: join(folder, "disk-probe") });
  await once(worker, "message");
  return {
    stop: async () => {
      worker.postMessage("stop", []);
      return (await once(worker, "message"))[0] as Write[];
    },
  };
}

/**
 * Waits until no write has been slow for a while, since deleting a large file keeps some disks
 * busy. Resolves with false if that has not happened after 90 s.
 */
export async function untilDiskIsCalm(folder: string): Promise<boolean> {
  for (let tries = 0; tries < CALM.triesMax; tries++) {
    const probe = await startDiskProbe(folder);
    await sleep(CALM.forMs);
    if ((await probe.stop()).every(({ ms }) => ms < CALM.writeMs)) return true;
  }
  return false;
}

/** The milliseconds of a put, less those for which one of `writes` waited for the disk too. */
export function beyondDisk(put: Write, writes: readonly Write[]): number {
  const shared = ({ atMs, ms }: Write): number =>
    Math.min(put.atMs + put.ms, atMs + ms) - Math.max(put.atMs, atMs);
  return put.ms - writes.reduce((most, write) => Math.max(most, shared(write)), 0);
}

async function work(path: string): Promise<void> {
  const fd = openSync(path, constants.O_WRONLY | constants.O_CREAT | constants.O_DSYNC);
  writeSync(fd, new Uint8Array(FILE_BYTES));
  const record = new Uint8Array(RECORD_BYTES).fill(0x77);
  const writes: Write[] = [];
  let isStopped = false;
  parentPort!.once("message", () => (isStopped = true));
  parentPort!.postMessage("begun", []);
  for (let at = 0; !isStopped; at = (at + RECORD_BYTES) % FILE_BYTES) {
    const begun = performance.now();
    writeSync(fd, record, 0, RECORD_BYTES, at);
    writes.push({ atMs: performance.timeOrigin + begun, ms: performance.now() - begun });
    await sleep(PAUSE_MS);
  }
  closeSync(fd);
  rmSync(path);
  parentPort!.postMessage(writes, []);
}

if (!isMainThread) await work(workerData as string);

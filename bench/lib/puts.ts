/**
 * Sends puts from a thread of their own, so that the benchmark's other work does not delay them:
 * either at a fixed rate until `stop`, or a given number one after the other.
 */
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { isMainThread, parentPort, Worker, workerData } from "node:worker_threads";
import { PUT, putRequest } from "./data.ts";
import { Wire } from "./wire.ts";

interface Job {
  readonly endpoint: string;
  /** Prefix of the keys. A number follows. */
  readonly prefix: string;
  readonly valueBytes: number;
  /** Number of keys. The puts go to each in turn. */
  readonly keys: number;
  /** Puts per second. Without a rate, each put waits for the answer to the one before. */
  readonly perSecond?: number;
  /** Number of puts. Without a number, puts go on until `stop`. */
  readonly count?: number;
  /** A put that the member times out counts with its duration, and is no failure. */
  readonly mayTimeOut?: boolean;
}

/** The results of the puts. */
export interface Puts {
  /** Milliseconds of each put, in the order in which they were sent. */
  readonly latenciesMs: readonly number[];
}

/** A running series of puts. */
export interface Putting {
  /** Ends a series without a count. Resolves when all puts are answered. */
  stop(): Promise<Puts>;
  /** Resolves when all puts of a series with a count are answered. */
  readonly done: Promise<Puts>;
}

/** Begins a series of puts. Resolves when the first put is answered. */
export async function startPuts(job: Job): Promise<Putting> {
  const worker = new Worker(new URL(import.meta.url), { workerData: job });
  const done = new Promise<Puts>((resolve, reject) => {
    worker.on("message", (message: Puts | "begun") => {
      if (message !== "begun") resolve(message);
    });
    worker.on("error", reject);
  });
  await Promise.race([once(worker, "message"), done]);
  return {
    done,
    stop: () => {
      worker.postMessage("stop", []);
      return done;
    },
  };
}

/** Puts before the first measured one: they open the connection and warm the server up. */
const WARM_UP = 20;

async function work(job: Job): Promise<void> {
  const wire = await Wire.connect(job.endpoint);
  const value = new Uint8Array(job.valueBytes).fill(0x77);
  const key = (i: number) => new TextEncoder().encode(`${job.prefix}${i % job.keys}`);
  let isStopped = false;
  parentPort!.on("message", () => (isStopped = true));
  for (let i = 0; i < WARM_UP; i++) await wire.unary(PUT, putRequest(UNWATCHED, value));
  parentPort!.postMessage("begun", []);
  const latenciesMs: number[] = [];
  const put = async (i: number) => {
    const sentAt = performance.now();
    await wire.unary(PUT, putRequest(key(i), value)).catch((error: Error) => {
      if (!(job.mayTimeOut && error.message.includes("request timed out"))) throw error;
    });
    latenciesMs[i] = performance.now() - sentAt;
  };
  const underWay: Promise<void>[] = [];
  const beganAt = performance.now();
  for (let i = 0; i !== job.count && !isStopped; i++) {
    if (job.perSecond === undefined) await put(i);
    else {
      underWay.push(put(i));
      const dueAt = beganAt + ((i + 1) * 1000) / job.perSecond;
      await sleep(Math.max(0, dueAt - performance.now()));
    }
  }
  await Promise.all(underWay);
  parentPort!.postMessage({ latenciesMs } satisfies Puts, []);
  parentPort!.close();
  wire.close();
}

/** A key that nobody watches or reads. */
const UNWATCHED = new TextEncoder().encode("calm-warm-up");

if (!isMainThread && parentPort !== null) await work(workerData as Job);

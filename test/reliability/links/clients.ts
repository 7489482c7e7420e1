/** The clients at the first site. */
import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { KV } from "../../lib/api.ts";
import type { Client } from "../../lib/grpc.ts";

const KEYS = 50;
/** What the entry of a put has beside its value: the key, ids, a time and lengths. */
const FIELDS_BYTES = 60;
/** Puts that `putAll` has under way at a time. */
const FILLERS = 32;
const CALL_MS = 30_000;

export interface Rates {
  /** The bytes of the values that are put. */
  readonly bytesPerSecond: number;
  readonly valueBytes: number;
  readonly readsPerSecond: number;
}

export class Clients {
  /** The bytes of the entries of all puts. */
  writtenBytes = 0;
  /** The errors of the calls that `start` has made. */
  readonly failures: string[] = [];
  readonly #client: Client;
  #puts = 0;
  #isStopped = false;
  #loops: Promise<void>[] = [];

  constructor(client: Client) {
    this.#client = client;
  }

  /** Puts `count` values as fast as the cluster takes them. */
  async putAll({ count, valueBytes }: { count: number; valueBytes: number }): Promise<void> {
    let left = count;
    const fill = async (): Promise<void> => {
      while (left-- > 0) await this.#put(valueBytes);
    };
    await Promise.all(Array.from({ length: FILLERS }, fill));
  }

  /** Writes at a steady rate until `stop`. Each linearizable read makes the leader send heartbeats. */
  start({ bytesPerSecond, valueBytes, readsPerSecond }: Rates): void {
    const read = (): Promise<unknown> =>
      this.#client.call(KV.method.range, { key: Buffer.from("none") }, deadline());
    this.#loops = [
      this.#repeat(bytesPerSecond / valueBytes, () => this.#put(valueBytes)),
      this.#repeat(readsPerSecond, read),
    ];
  }

  /** Resolves when all calls have ended. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
  }

  async #put(valueBytes: number): Promise<void> {
    const key = Buffer.from(`object-${this.#puts++ % KEYS}`);
    await this.#client.call(KV.method.put, { key, value: randomBytes(valueBytes) }, deadline());
    this.writtenBytes += valueBytes + FIELDS_BYTES;
  }

  async #repeat(perSecond: number, call: () => Promise<unknown>): Promise<void> {
    const begun = performance.now();
    const calls: Promise<unknown>[] = [];
    while (!this.#isStopped && perSecond > 0) {
      calls.push(call().catch((error: Error) => this.failures.push(error.message)));
      const earlyMs = begun + (1000 * calls.length) / perSecond - performance.now();
      if (earlyMs > 0) await sleep(earlyMs);
    }
    await Promise.all(calls);
  }
}

const deadline = (): { deadline: number } => ({ deadline: Date.now() + CALL_MS });

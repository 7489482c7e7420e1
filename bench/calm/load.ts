/** Requests to a server that holds a million keys, and what they cost the server. */
import { setTimeout as sleep } from "node:timers/promises";
import {
  api,
  decodeMessage,
  encodeMessage,
  type Init,
  type MessageOf,
} from "../../src/wire/proto/index.ts";
import type { Kind } from "../../test/lib/binaries.ts";
import { cpuSeconds } from "../../test/lib/cpu.ts";
import { quantile } from "../../test/lib/figures.ts";
import { type Memory, memoryMib, resetPeak } from "../../test/lib/memory.ts";
import { type Member, startMember } from "../../test/lib/processes.ts";
import {
  COMPACT,
  DEFRAGMENT,
  fill,
  RANGE,
  RANGE_STREAM,
  rangeRequest,
  shuffled,
  SNAPSHOT,
} from "../lib/data.ts";
import { type LoopFigures, loopFigures, type Spread, spread } from "./loop.ts";
import { type Putting, startPuts } from "../lib/puts.ts";
import { Wire } from "../lib/wire.ts";

const PAGE_KEYS = 1000;
/** The number of consecutive lists of the whole store during which memory is measured. */
const LISTS = 10;
const STREAMS = 3;
const RESTARTS = 2;
/** Puts per second while an operator works on the server. */
const PUTS_PER_SECOND = 200;
const PUT_BYTES = 256;
/** Keys that these puts change. */
const PUT_KEYS = 10_000;
const IDLE_MS = 15_000;
const REST_MS = 2_000;
/** Space for several revisions of the whole store. */
const QUOTA_BYTES = 8 * 1024 ** 3;

export interface Sizes {
  readonly keys: number;
  /** Writes after the old revision at which reads are measured. */
  readonly writes: number;
  readonly settleMs: number;
  /** How often each kind of work is done. */
  readonly rounds: number;
}

/** CPU time of the server for one request, in milliseconds. */
export interface Costs {
  readonly count: number;
  readonly page: number;
  readonly oldCount: number;
  readonly oldPage: number;
}

export interface Puts {
  readonly p50Ms: number;
  readonly p999Ms: number;
  readonly slowestMs: number;
}

/** Work of an operator on a server that is in use. */
export const WORKS = ["compact", "defragment", "snapshot", "list"] as const;
export type Work = (typeof WORKS)[number];

export interface CalmSample {
  readonly loaded: Memory;
  /** Highest resident memory during the lists. */
  readonly listsPeakMib: number;
  readonly costs: Costs;
  readonly listMs: readonly number[];
  readonly streamMs: readonly number[];
  readonly restartMs: readonly number[];
  readonly idle: Puts;
  /** One sample for each kind of work and each round. */
  readonly works: ReadonlyMap<Work, readonly Puts[]>;
  /** etcd does not publish these figures. */
  readonly turns: Spread | undefined;
  readonly pauses: Spread | undefined;
}

/** Measures one server: fills it, reads from it, restarts it, and works on it. */
export async function calm(kind: Kind, dir: string, sizes: Sizes): Promise<CalmSample> {
  const flags = [`--quota-backend-bytes=${QUOTA_BYTES}`];
  let member = await startMember(kind, { dir, flags });
  await sleep(REST_MS);
  const first = await figures(kind, member);
  const fixture = await Fixture.open(member);
  const oldRevision = await fixture.fill(sizes);
  say(kind, `filled; settles for ${sizes.settleMs / 1000} s`);
  await sleep(sizes.settleMs);
  const loaded = memoryMib(member.pid);
  const costs = await fixture.costs(oldRevision);
  say(kind, costs);
  resetPeak(member.pid);
  const listMs = await repeat(LISTS, () => fixture.list());
  const listsPeakMib = memoryMib(member.pid).peak;
  const streamMs = await repeat(STREAMS, () => fixture.stream());
  say(kind, { loaded, listsPeakMib, listMs, streamMs });
  const idle = await fixture.idle();
  const works = new Map<Work, Puts[]>();
  for (let round = 0; round < sizes.rounds; round++) {
    for (const work of WORKS) {
      const puts = await fixture.under(work);
      works.set(work, [...(works.get(work) ?? []), puts]);
      say(kind, { work, idle, puts });
    }
  }
  const last = await figures(kind, member);
  fixture.close();
  await member.stop();
  const restartMs: number[] = [];
  for (let i = 0; i < RESTARTS; i++) {
    member = await startMember(kind, { dir, flags, isTimed: true });
    restartMs.push(performance.now() - member.startedAt);
    await member.stop();
  }
  say(kind, { restartMs });
  const turns = first && last && spread(first.turns, last.turns);
  const pauses = first && last && spread(first.pauses, last.pauses);
  const read = { loaded, listsPeakMib, costs, listMs, streamMs, restartMs };
  return { ...read, idle, works, turns, pauses };
}

function figures(kind: Kind, member: Member): Promise<LoopFigures> | undefined {
  return kind === "quord" ? loopFigures(member) : undefined;
}

/** One line of progress. */
export function say(kind: Kind, what: unknown): void {
  const text = typeof what === "string" ? what : JSON.stringify(what, rounded);
  console.log(`${new Date().toISOString().slice(11, 19)} ${kind.padEnd(6)} ${text}`);
}

const rounded = (_key: string, value: unknown) =>
  typeof value === "number" ? Math.round(value * 100) / 100 : value;

/** Calls `measure` several times. Returns the milliseconds of each call. */
async function repeat(times: number, measure: () => Promise<number>): Promise<number[]> {
  const all: number[] = [];
  for (let i = 0; i < times; i++) all.push(await measure());
  return all;
}

type RangeFields = Init<MessageOf<typeof api.RangeRequest>>;

/** A server and a connection to it. */
class Fixture {
  readonly #member: Member;
  readonly #wire: Wire;

  private constructor(member: Member, wire: Wire) {
    this.#member = member;
    this.#wire = wire;
  }

  static async open(member: Member): Promise<Fixture> {
    return new Fixture(member, await Wire.connect(member.endpoint));
  }

  close(): void {
    this.#wire.close();
  }

  /** Fills the store, then writes more. Returns the revision between both. */
  async fill({ keys, writes }: Sizes): Promise<number> {
    await fill(this.#wire, shuffled(keys));
    const revision = await this.#revision();
    const added = Math.floor(writes / 5);
    await fill(this.#wire, take(shuffled(keys), writes - added));
    await fill(this.#wire, from(keys, added));
    return revision;
  }

  async costs(revision: number): Promise<Costs> {
    return {
      count: await this.#cost({ countOnly: true }),
      page: await this.#cost({ limit: PAGE_KEYS }),
      oldCount: await this.#cost({ countOnly: true, revision }),
      oldPage: await this.#cost({ limit: PAGE_KEYS, revision }),
    };
  }

  /** Returns the milliseconds from the request to the end of the reply. */
  list(): Promise<number> {
    return this.#receive(RANGE, rangeRequest());
  }

  stream(): Promise<number> {
    return this.#receive(RANGE_STREAM, rangeRequest());
  }

  async idle(): Promise<Puts> {
    return this.#measure(() => sleep(IDLE_MS));
  }

  /** Measures puts while the server does longer work. */
  under(work: Work): Promise<Puts> {
    return this.#measure(async () => {
      switch (work) {
        case "compact":
          return this.#compact();
        case "defragment":
          await this.#wire.unary(DEFRAGMENT, new Uint8Array(0));
          return;
        case "snapshot":
          await this.#receive(SNAPSHOT, new Uint8Array(0));
          return;
        case "list":
          await this.list();
      }
    });
  }

  async #measure(work: () => Promise<void>): Promise<Puts> {
    const putting = await this.#putting();
    await sleep(REST_MS);
    await work();
    await sleep(REST_MS);
    const { latenciesMs } = await putting.stop();
    return {
      p50Ms: quantile(latenciesMs, 0.5),
      p999Ms: quantile(latenciesMs, 0.999),
      slowestMs: Math.max(...latenciesMs),
    };
  }

  #putting(): Promise<Putting> {
    return startPuts({
      endpoint: this.#member.endpoint,
      prefix: "/calm/puts/",
      valueBytes: PUT_BYTES,
      keys: PUT_KEYS,
      perSecond: PUTS_PER_SECOND,
    });
  }

  async #compact(): Promise<void> {
    const revision = await this.#revision();
    const request = encodeMessage(api.CompactionRequest, { revision, physical: true });
    await this.#wire.unary(COMPACT, request);
  }

  async #revision(): Promise<number> {
    const reply = await this.#wire.unary(RANGE, rangeRequest({ countOnly: true }));
    return decodeMessage(api.RangeResponse, reply).header!.revision;
  }

  /** Repeats the request until its cost is large compared with the kernel's ticks of 10 ms. */
  async #cost(fields: RangeFields): Promise<number> {
    const request = rangeRequest(fields);
    const before = cpuSeconds(this.#member.pid);
    let times = 0;
    let spent = 0;
    for (; spent < 1 && times < 1000; times++) {
      await this.#wire.unary(RANGE, request);
      spent = cpuSeconds(this.#member.pid) - before;
    }
    return (spent * 1000) / times;
  }

  async #receive(path: string, request: Uint8Array): Promise<number> {
    const beganAt = performance.now();
    const { ended } = this.#wire.stream(path, () => {}, { last: request });
    const { code, message } = await ended;
    if (code !== 0) throw new Error(`${path}: code ${code}: ${message}`);
    return performance.now() - beganAt;
  }
}

function* take(numbers: Iterable<number>, count: number): Generator<number> {
  for (const number of numbers) {
    if (count-- <= 0) return;
    yield number;
  }
}

function* from(first: number, count: number): Generator<number> {
  for (let i = 0; i < count; i++) yield first + i;
}

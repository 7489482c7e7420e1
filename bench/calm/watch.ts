/**
 * Measures many watchers: how long it takes until all have all events, how long the puts take
 * meanwhile, and how watchers that do not read slow down the others.
 */
import { api, decodeMessage, encodeMessage, Reader } from "../../src/wire/proto/index.ts";
import { quantile } from "../../test/lib/figures.ts";
import { memoryMib, resetPeak } from "../../test/lib/memory.ts";
import type { Member } from "../../test/lib/processes.ts";
import { COMPACT, RANGE, rangeRequest, WATCH } from "../lib/data.ts";
import { startPuts } from "../lib/puts.ts";
import { type OpenCall, Wire } from "../lib/wire.ts";

export const CONNECTIONS = 100;
export const WATCHERS_PER_CONNECTION = 100;
export const EVENTS = 1_000;
const VALUE_BYTES = 64;
/** Watchers on a connection that stops reading. Their events do not fit into its buffers. */
const STALLED_WATCHERS = 50;
const PREFIX = "/calm-watch/";
/** The run fails if it takes longer. */
const TIMEOUT_MS = 170_000;

/** The figures of one run. */
export interface WatchSample {
  /** Time from the first put until the last watcher has the last event. */
  readonly totalMs: number;
  /** Time from the first put to the answer to the last put. */
  readonly putsMs: number;
  readonly putP50Ms: number;
  readonly putP99Ms: number;
  /** How much the memory of the server grew during the run, at most. */
  readonly growthMib: number;
  /** Number of WatchResponses that all watchers got together. */
  readonly responses: number;
}

/** A connection with many watchers on one stream. Counts the events of each watcher. */
class WatchingConnection {
  readonly #wire: Wire;
  readonly #call: OpenCall;
  readonly #seen: number[];
  readonly #last: number[];
  readonly #progress: () => void;
  #created = 0;
  /** Watchers that have all events. */
  complete = 0;
  responses = 0;
  /** Watchers that were cancelled because their revisions are compacted. */
  compacted = 0;

  private constructor(wire: Wire, watchers: number, progress: () => void) {
    this.#wire = wire;
    this.#progress = progress;
    this.#seen = Array.from({ length: watchers }, () => 0);
    this.#last = Array.from({ length: watchers }, () => 0);
    this.#call = wire.stream(WATCH, (message) => this.#receive(message));
  }

  static async open(
    endpoint: string,
    watchers: number,
    progress: () => void,
  ): Promise<WatchingConnection> {
    const connection = new WatchingConnection(await Wire.connect(endpoint), watchers, progress);
    const key = new TextEncoder().encode(PREFIX);
    const rangeEnd = new TextEncoder().encode(`${PREFIX.slice(0, -1)}0`);
    const create = encodeMessage(api.WatchRequest, { createRequest: { key, rangeEnd } });
    for (let i = 0; i < watchers; i++) connection.#call.send(create);
    while (connection.#created < watchers) await new Promise((turn) => setTimeout(turn, 2));
    return connection;
  }

  get watchers(): number {
    return this.#seen.length;
  }

  pause(): void {
    this.#wire.pause();
  }

  resume(): void {
    this.#wire.resume();
  }

  close(): void {
    this.#wire.close();
  }

  /** A WatchResponse: 2 watch_id, 3 created, 4 canceled, 11 events. */
  #receive(message: Uint8Array): void {
    const reader = new Reader(message);
    let watchId = 0;
    let created = false;
    this.responses++;
    while (reader.next()) {
      if (reader.tag === 16) watchId = reader.uint();
      else if (reader.tag === 24) created = reader.bool();
      else if (reader.tag === 32 && reader.bool()) this.compacted++;
      else if (reader.tag === 90) this.#event(watchId, reader.nested());
      else reader.skip();
    }
    if (created) this.#created++;
    this.#progress();
  }

  /** An Event: 2 kv. The revisions of a watcher's events must ascend, and none may be missing. */
  #event(watchId: number, event: Reader): void {
    while (event.next()) {
      if (event.tag !== 18) event.skip();
      else this.#count(watchId, modRevision(event.nested()));
    }
  }

  #count(watchId: number, revision: number): void {
    const last = this.#last[watchId]!;
    if (last !== 0 && revision !== last + 1) {
      throw new Error(`watcher ${watchId}: revision ${revision} after ${last}`);
    }
    this.#last[watchId] = revision;
    if (++this.#seen[watchId]! === EVENTS) this.complete++;
  }
}

/** A KeyValue: 3 mod_revision. */
function modRevision(pair: Reader): number {
  while (pair.next()) {
    if (pair.tag === 24) return pair.int();
    pair.skip();
  }
  throw new Error("an event without a revision");
}

/** Opens the watchers, then makes the events. The store of the server may hold anything. */
export async function manyWatchers(member: Member): Promise<WatchSample> {
  const before = memoryMib(member.pid).rss;
  resetPeak(member.pid);
  const crowd = await Crowd.gather(member.endpoint, CONNECTIONS, WATCHERS_PER_CONNECTION);
  const sample = await crowd.run(member);
  crowd.close();
  return { ...sample, growthMib: memoryMib(member.pid).peak - before };
}

/** The figures of a run in which some watchers stop reading. */
export interface StalledSample {
  /** Time of the other watchers while 100 connections did not read. */
  readonly totalMs: number;
  readonly putP99Ms: number;
  readonly growthMib: number;
  /** After these connections read again: watchers with all events, and cancelled watchers. */
  readonly complete: number;
  readonly compacted: number;
}

/**
 * Like `manyWatchers`, while 100 connections do not read. They resume reading after a compaction.
 */
export async function stalledReaders(member: Member): Promise<StalledSample> {
  const before = memoryMib(member.pid).rss;
  resetPeak(member.pid);
  const stalled = await Crowd.gather(member.endpoint, CONNECTIONS, STALLED_WATCHERS);
  stalled.pause();
  const crowd = await Crowd.gather(member.endpoint, CONNECTIONS, WATCHERS_PER_CONNECTION);
  const { totalMs, putP99Ms } = await crowd.run(member);
  crowd.close();
  const growthMib = memoryMib(member.pid).peak - before;
  const half = stalled.connections.slice(CONNECTIONS / 2);
  for (const connection of stalled.connections.slice(0, CONNECTIONS / 2)) connection.resume();
  await until(
    () => sum(stalled.connections, (c) => c.complete) >= (STALLED_WATCHERS / 2) * CONNECTIONS,
  );
  await compactAll(member.endpoint);
  for (const connection of half) connection.resume();
  await until(
    () => sum(half, (c) => c.complete + c.compacted) === (STALLED_WATCHERS / 2) * CONNECTIONS,
  );
  const complete = sum(stalled.connections, (c) => c.complete);
  const compacted = sum(stalled.connections, (c) => c.compacted);
  stalled.close();
  return { totalMs, putP99Ms, growthMib, complete, compacted };
}

class Crowd {
  readonly connections: readonly WatchingConnection[];
  #onComplete = () => {};

  private constructor(connections: readonly WatchingConnection[]) {
    this.connections = connections;
  }

  static async gather(endpoint: string, connections: number, watchers: number): Promise<Crowd> {
    const made: WatchingConnection[] = [];
    const crowd = new Crowd(made);
    for (let i = 0; i < connections; i++) {
      made.push(await WatchingConnection.open(endpoint, watchers, () => crowd.#check()));
    }
    return crowd;
  }

  #check(): void {
    if (this.connections.every((connection) => connection.complete === connection.watchers)) {
      this.#onComplete();
    }
  }

  async run(member: Member): Promise<Omit<WatchSample, "growthMib">> {
    const complete = new Promise<number>((resolve, reject) => {
      this.#onComplete = () => resolve(performance.now());
      setTimeout(() => reject(new Error("not all events arrived")), TIMEOUT_MS).unref();
    });
    const putting = await startPuts({
      endpoint: member.endpoint,
      prefix: PREFIX,
      valueBytes: VALUE_BYTES,
      keys: 100,
      count: EVENTS,
    });
    const beganAt = performance.now();
    const { latenciesMs } = await putting.done;
    const putsMs = performance.now() - beganAt;
    const totalMs = (await complete) - beganAt;
    return {
      totalMs,
      putsMs,
      putP50Ms: quantile(latenciesMs, 0.5),
      putP99Ms: quantile(latenciesMs, 0.99),
      responses: sum(this.connections, (connection) => connection.responses),
    };
  }

  pause(): void {
    for (const connection of this.connections) connection.pause();
  }

  close(): void {
    for (const connection of this.connections) connection.close();
  }
}

async function compactAll(endpoint: string): Promise<void> {
  const wire = await Wire.connect(endpoint);
  const reply = await wire.unary(RANGE, rangeRequest({ countOnly: true }));
  const { header } = decodeMessage(api.RangeResponse, reply);
  await wire.unary(COMPACT, encodeMessage(api.CompactionRequest, { revision: header!.revision }));
  wire.close();
}

async function until(holds: () => boolean): Promise<void> {
  const deadline = performance.now() + TIMEOUT_MS;
  while (!holds()) {
    if (performance.now() > deadline) throw new Error("readers did not get what they were owed");
    await new Promise((turn) => setTimeout(turn, 20));
  }
}

function sum<T>(items: readonly T[], value: (item: T) => number): number {
  return items.reduce((total, item) => total + value(item), 0);
}

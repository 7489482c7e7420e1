import { keyToBytes, SliceBudget, type Slices } from "../../../common/base/index.ts";
import type { ServerCall } from "../../../wire/grpc/index.ts";
import { type api, type Failure, fail, type TxnRequest } from "../../../wire/proto/index.ts";
import type { ChangeList, WatchHub } from "../../../storage/mvcc/index.ts";
import type { Member } from "../../../consensus/member/index.ts";
import { ClientTable, type ClientTables, type Counter } from "./client-traffic.ts";
import { PrefixTable } from "./prefix-table.ts";

/**
 * The most recordings that may run at a time, since each slows requests a little. Further callers
 * get "too many requests".
 */
const RECORDINGS_MAX = 8;
/**
 * For a revision with more changes than this, the counts are estimated from this many, evenly
 * spaced.
 */
const SAMPLED_CHANGES_MAX = 128;
/** Cost of counting a watcher, in nanoseconds. */
const WATCHER_COST = 1000;

const NO_TRAFFIC = { reads: 0, readBytes: 0, writes: 0, writtenBytes: 0 };

export type ActivityReport = Omit<api.ActivityResponse, "header">;

/** Counters that only grow, at one moment. */
interface Totals {
  readonly ms: number;
  readonly calls: number;
  readonly events: number;
}

interface Recording extends api.ActivityRequest {
  readonly call: ServerCall;
  readonly done: (report: ActivityReport) => void;
  readonly begun: Totals;
  readonly traffic: PrefixTable<keyof typeof NO_TRAFFIC>;
  readonly clients: ClientTable;
  isReporting: boolean;
}

/**
 * Counts reads and writes by prefix, and calls by client, while a caller waits for a report.
 * Without a caller, nothing is counted or kept.
 */
export class Activity implements ClientTables {
  readonly #member: Member;
  readonly #hub: WatchHub;
  readonly #countCalls: () => number;
  #recordings: Recording[] = [];

  /** `countCalls` returns the number of calls since the start. */
  constructor(member: Member, hub: WatchHub, countCalls: () => number) {
    this.#member = member;
    this.#hub = hub;
    this.#countCalls = countCalls;
  }

  get isRecording(): boolean {
    return this.#recordings.length > 0;
  }

  /** Records until the call ends. `done` gets the report after the duration, and ends the call. */
  record(call: ServerCall, request: api.ActivityRequest, done: Recording["done"]): void {
    this.#dropEnded();
    if (this.#recordings.length === RECORDINGS_MAX) return call.end(fail("tooManyRequests"));
    const traffic = new PrefixTable(request.depth, NO_TRAFFIC, (row) => row.reads + row.writes);
    const clients = new ClientTable();
    const begun = this.#totals();
    this.#recordings.push({ ...request, call, done, begun, traffic, clients, isReporting: false });
  }

  /**
   * Counts `bytes` of an answer for the prefix of `key`. For later parts of an answer, pass 0 as
   * `reads`.
   */
  read(key: Uint8Array, bytes: number, reads = 1): void {
    for (const { traffic } of this.#recordings) {
      const row = traffic.rowOf(key);
      row.reads += reads;
      row.readBytes += bytes;
    }
  }

  /** Counts a transaction as one read of the first key that it compares or reads. */
  readByTxn({ compare, success }: TxnRequest, bytes: number): void {
    if (!this.isRecording) return;
    const key = compare[0]?.key ?? success.find((op) => op.kind === "range")?.range.key;
    if (key !== undefined) this.read(key, bytes);
  }

  /** Counts the changes of a revision. */
  wrote(changes: ChangeList): void {
    for (const { traffic } of this.#recordings) {
      const stride = Math.ceil(changes.length / SAMPLED_CHANGES_MAX);
      for (let i = 0; i < changes.length; i += stride) {
        const count = Math.min(stride, changes.length - i);
        const row = traffic.rowOf(changes.key(i));
        row.writes += count;
        row.writtenBytes += count * changes.recordBytes(i);
      }
    }
  }

  countFor(client: string, counter: Counter, amount: number): void {
    for (const { clients } of this.#recordings) clients.row(client)[counter] += amount;
  }

  /** Makes the reports that are due. Call it several times a second. */
  tick(): void {
    if (!this.isRecording) return;
    this.#dropEnded();
    const now = this.#member.now();
    for (const recording of this.#recordings) {
      if (recording.isReporting || now < recording.begun.ms + recording.durationMs) continue;
      recording.isReporting = true;
      this.#member.runSoon(() => this.#report(recording));
    }
  }

  /** Ends all calls that wait for a report. */
  end(failure: Failure): void {
    for (const { call } of this.#recordings.splice(0)) call.end(failure);
  }

  #dropEnded(): void {
    this.#recordings = this.#recordings.filter(({ call }) => call.isOpen);
  }

  #totals(): Totals {
    return { ms: this.#member.now(), calls: this.#countCalls(), events: this.#hub.counters.events };
  }

  *#report({ depth, begun, traffic, clients, done }: Recording): Slices<void> {
    const watchers = yield* countWatchers(this.#hub, depth);
    const now = this.#totals();
    done({
      durationMs: Math.round(now.ms - begun.ms),
      calls: now.calls - begun.calls,
      events: now.events - begun.events,
      traffic: traffic.report(),
      watchers,
      clients: clients.report(),
      slowRequests: this.#member.requestLog.slowRequests(),
    });
  }
}

function* countWatchers(hub: WatchHub, depth: number): Slices<api.PrefixWatchers[]> {
  const table = new PrefixTable(depth, { watchers: 0, behind: 0 }, (row) => row.watchers);
  const budget = new SliceBudget();
  for (const { range, state } of hub.watchers()) {
    const row = table.rowOf(range.kind === "key" ? keyToBytes(range.key) : range.from);
    row.watchers++;
    if (state === "behind") row.behind++;
    budget.spend(WATCHER_COST);
    if (budget.isSpent()) yield;
  }
  return table.report();
}

import type { Slices } from "../../../common/base/index.ts";
import {
  type ConfChange,
  type ConfState,
  ENTRY_TYPE,
  type Entry,
} from "../../../wire/proto/index.ts";
import type { Applied, MemberChange, State } from "../../../state/apply/index.ts";
import { confStateOf } from "../../../state/cluster/index.ts";
import type { RawNode } from "../../raft/index.ts";
import type { MemberMetrics } from "../checks/metrics.ts";
import type { TimePort } from "../ports.ts";
import type { Proposals } from "./proposals.ts";
import type { RequestLog } from "../checks/request-log.ts";
import type { StateHistory } from "../checks/state-history.ts";
import { Overtime, type OvertimeOptions } from "../work/overtime.ts";
import type { Slicer } from "../work/slices.ts";

/**
 * More than new requests get, because each member applies the writes of all. If entries queued for
 * as long as a request may take, every call would fail, although all its work is done.
 */
const OVERTIME_CPU_MS = 12;

/** Entries, or other work during which no entry may be applied. */
interface Batch {
  readonly entries: readonly Entry[];
  readonly work?: () => Promise<void>;
  readonly done: () => void;
}

/** What the applier needs of the rest of the member. */
export interface ApplierEvents {
  /** This member is the leader, and is about to apply the first entry of its term. */
  termBegins(): Promise<void>;
  membersChanged(change: MemberChange): void;
  /** A batch was applied. */
  applied(): void;
  /** Runs other work that changes the state or the page file. No entry is applied during it. */
  betweenBatches(): Promise<void> | undefined;
  /** Whether such work is due, even if there are no entries. */
  readonly hasWorkBetween: boolean;
}

export interface ApplierOptions extends OvertimeOptions {
  readonly state: State;
  readonly node: RawNode;
  readonly proposals: Proposals;
  readonly slicer: Slicer;
  readonly metrics: MemberMetrics;
  readonly history: Pick<StateHistory, "record">;
  readonly time: TimePort;
  readonly requestLog: RequestLog;
  /** Sends the result of the entry in `state.request` to its client. */
  readonly reply: (applied: Applied) => void;
  readonly events: ApplierEvents;
  /** Sends the replies that were written. */
  readonly flush: () => void;
  readonly stopProcess: (error: unknown) => void;
}

/**
 * Applies committed entries to the state, in order. Long entries run in slices. Raft continues
 * meanwhile: a member that has much to apply still sends and receives heartbeats, so it neither
 * loses its leader nor its lead. Raft limits how much can wait here (`committedBytesMax`).
 */
export class Applier {
  readonly #options: ApplierOptions;
  readonly #state: State;
  readonly #overtime: Overtime;
  readonly #queue: Batch[] = [];
  #running = false;
  #idle: PromiseWithResolvers<void> | undefined;
  #isStopped = false;
  /** The result of the last entry. */
  #applied: Applied = { error: undefined, message: undefined };
  /** When the applier started, or continued, in this turn. */
  #resumedAt = 0;

  constructor(options: ApplierOptions) {
    this.#options = options;
    this.#state = options.state;
    this.#overtime = new Overtime(options, OVERTIME_CPU_MS);
  }

  /**
   * Applies entries after those that were pushed before, then calls `done`. Only `RaftLoop` pushes.
   */
  push(entries: readonly Entry[], done: () => void): void {
    this.#queue.push({ entries, done });
    this.wake();
  }

  /** Runs work after all entries that were pushed before. No entry is applied during it. */
  alone(work: () => Promise<void>): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#queue.push({ entries: [], work, done: resolve });
    this.wake();
    return promise;
  }

  /** Starts the applier, if it is not running. */
  wake(): void {
    if (this.#running || this.#isStopped) return;
    this.#running = true;
    this.#run().catch((error: unknown) => {
      this.#isStopped = true;
      this.#options.stopProcess(error);
    });
  }

  /** Resolves when nothing is left to do. */
  idle(): Promise<void> {
    if (!this.#running) return Promise.resolve();
    this.#idle ??= Promise.withResolvers<void>();
    return this.#idle.promise;
  }

  /**
   * Stops the applier, and resolves when its current work has ended. Queued batches are left out.
   */
  stop(): Promise<void> {
    this.#isStopped = true;
    return this.idle();
  }

  async #run(): Promise<void> {
    const { events, time } = this.#options;
    this.#resumedAt = time.now();
    do {
      // The other work may take a turn, in which several batches arrive. So all that wait go first.
      for (let due = this.#queue.length; due > 0 && !this.#isStopped; due--) {
        const batch = this.#queue.shift()!;
        const applying = batch.work?.() ?? this.#apply(batch.entries);
        if (applying !== undefined) await applying;
        batch.done();
      }
      const other = events.betweenBatches();
      if (other !== undefined) await other;
    } while (!this.#isStopped && (this.#queue.length > 0 || events.hasWorkBetween));
    this.#running = false;
    this.#idle?.resolve();
    this.#idle = undefined;
  }

  /** Applies the entries at once, without a promise, unless it has to pause. */
  #apply(entries: readonly Entry[]): Promise<void> | undefined {
    const { proposals, time } = this.#options;
    let begun = time.now();
    for (let i = 0; i < entries.length; i++) {
      if (this.#mustPause()) return this.#applyLater(entries, i, undefined, begun);
      proposals.nowMs = begun;
      const entry = entries[i]!;
      const applying = this.#applyEntry(entry);
      if (applying !== undefined) return this.#applyLater(entries, i + 1, applying, begun);
      begun = this.#record(entry, begun);
    }
    this.#end();
    return undefined;
  }

  /**
   * Waits for `applying`, which is the unfinished work of the entry before `from`; without it,
   * waits for the next turn. Then applies the entries from `from` on.
   */
  async #applyLater(
    entries: readonly Entry[],
    from: number,
    applying: Promise<void> | undefined,
    begunAt: number,
  ): Promise<void> {
    if (applying === undefined) await this.#pause();
    else {
      await applying;
      this.#record(entries[from - 1]!, begunAt);
      this.#resumedAt = this.#options.time.now();
    }
    await this.#rest(entries, from);
  }

  async #rest(entries: readonly Entry[], from: number): Promise<void> {
    const { proposals, time } = this.#options;
    let begun = time.now();
    for (const entry of entries.slice(from)) {
      if (this.#isStopped) return;
      if (this.#mustPause()) {
        await this.#pause();
        begun = time.now();
      }
      proposals.nowMs = begun;
      const applying = this.#applyEntry(entry);
      if (applying !== undefined) await applying;
      begun = this.#record(entry, begun);
    }
    this.#end();
  }

  #end(): void {
    this.#options.events.applied();
    this.#options.flush();
  }

  #mustPause(): boolean {
    return this.#options.time.turnIsSpent(this.#resumedAt) && this.#overtime.isSpent();
  }

  async #pause(): Promise<void> {
    const { time, flush } = this.#options;
    flush();
    await time.nextTurn();
    this.#resumedAt = time.now();
  }

  /** Records the state after an entry and how long the entry took, and returns the current time. */
  #record(entry: Entry, begun: number): number {
    const { time, metrics, requestLog, history } = this.#options;
    history.record();
    const now = time.now();
    if (entry.type !== ENTRY_TYPE.normal || entry.data.length === 0) return now;
    const { error } = this.#applied;
    const isOk = error === undefined || error === "compacted";
    metrics.applied.observe(this.#state.request.field, isOk, now - begun);
    if (!isOk || now - begun > requestLog.limitMs) {
      requestLog.applied(entry.data, this.#applied, now - begun);
    }
    return now;
  }

  #applyEntry(entry: Entry): Promise<void> | undefined {
    const { proposals, slicer, events } = this.#options;
    if (entry.type !== ENTRY_TYPE.normal) {
      const changed = this.#state.applyConfChange(entry, (change) => this.#toRaft(change));
      if ("next" in changed) {
        return slicer.run(changed).then((change) => events.membersChanged(change));
      }
      events.membersChanged(changed);
      return undefined;
    }
    if (entry.data.length === 0 && this.#beginsOwnTerm(entry)) return this.#beginTerm(entry);
    const applied = this.#state.apply(entry, proposals);
    if ("next" in applied) return this.#applySlices(applied);
    this.#reply(applied);
    return undefined;
  }

  /**
   * Gives raft a change of the members, and returns the configuration after that change. Raft's
   * configuration must be that of the last applied entry, or of the snapshot that it restores:
   *
   * 1. Raft takes a snapshot's configuration as soon as it accepts the snapshot.
   * 2. Entries that still wait here were committed before, so the snapshot contains their changes.
   * 3. The snapshot is installed after those entries, and until then raft hands out no others.
   *
   * So raft must get no change during a restore. A follower of etcd instead holds back its messages
   * until the change is applied.
   */
  #toRaft(change: ConfChange): ConfState {
    const { node } = this.#options;
    if (node.restoringIndex > 0) return confStateOf(this.#state.members.allKnown());
    return node.applyConfChange(change);
  }

  /**
   * Whether the entry is the first of the current term, and this member leads that term. After a
   * restart, the first entries of earlier terms are applied again.
   */
  #beginsOwnTerm(entry: Entry): boolean {
    const { term, softState } = this.#options.node.status();
    return entry.term === term && softState.role === "leader";
  }

  async #beginTerm(entry: Entry): Promise<void> {
    await this.#options.events.termBegins();
    this.#state.apply(entry, this.#options.proposals);
  }

  /**
   * Runs the slices of an entry and replies. Returns a promise only if the entry needs more than
   * its first slice, which is rare.
   */
  #applySlices(slices: Slices<Applied>): Promise<void> | undefined {
    const step = slices.next();
    if (step.done !== true) {
      const { slicer, flush, proposals, time } = this.#options;
      return slicer.resume(slices, step, flush).then((applied) => {
        proposals.nowMs = time.now();
        this.#reply(applied);
      });
    }
    this.#reply(step.value);
    return undefined;
  }

  #reply(applied: Applied): void {
    this.#applied = applied;
    this.#options.reply(applied);
  }
}

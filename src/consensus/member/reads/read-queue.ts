import { type Failure, fail } from "../../../wire/proto/index.ts";
import type { EntryId } from "../../raft/index.ts";

/** Waits until everything acknowledged before its read has been applied here. */
export interface ReadWaiter {
  ready(): void;
  fail(failure: Failure): void;
}

/** Receives the read index. Not called if the batch fails. */
export type IndexWaiter = (index: number) => void;

interface Batch {
  /** The contexts with which raft was asked. An answer to any of them serves the batch. */
  readonly contexts: bigint[];
  readonly since: number;
  readonly waiters: ReadWaiter[];
  readonly others: IndexWaiter[];
  /** The index and the term that must be applied first; undefined until raft has answered. */
  awaited: EntryId | undefined;
}

/** Reads that may wait. Further ones are refused (too many requests). */
const WAITING_MAX = 100_000;

/**
 * Requests of other members that may wait. Further ones are dropped, and those members ask again.
 */
const OTHERS_MAX = 1000;

/**
 * Linearizable reads in batches. All reads that arrive before raft is asked form a batch, and wait
 * for the same read index. Raft is asked for one batch at a time. Later reads join the next batch:
 * the index of this one may be too low for them.
 */
export class ReadQueue {
  #arriving: ReadWaiter[] = [];
  #others: IndexWaiter[] = [];
  readonly #batches: Batch[] = [];

  /** Whether there are reads for a new batch, and raft has answered for the one before. */
  get mayBegin(): boolean {
    const hasArriving = this.#arriving.length > 0 || this.#others.length > 0;
    return hasArriving && this.#asking === undefined;
  }

  /** The batch for which raft has not answered. */
  get #asking(): Batch | undefined {
    const last = this.#batches.at(-1);
    return last?.awaited === undefined ? last : undefined;
  }

  get isAsking(): boolean {
    return this.#asking !== undefined;
  }

  add(waiter: ReadWaiter): Failure | undefined {
    if (this.#arriving.length >= WAITING_MAX) return fail("tooManyRequests");
    this.#arriving.push(waiter);
    return undefined;
  }

  /** Adds the request of another member for a read index. */
  addOther(waiter: IndexWaiter): void {
    if (this.#others.length < OTHERS_MAX) this.#others.push(waiter);
  }

  /** Begins a batch with everything that has arrived. */
  begin(context: bigint, now: number): void {
    const waiters = this.#arriving;
    const others = this.#others;
    this.#arriving = [];
    this.#others = [];
    this.#batches.push({ contexts: [context], since: now, waiters, others, awaited: undefined });
  }

  /** Raft is asked again for the unanswered batch, with this context. */
  askAgain(context: bigint): void {
    this.#asking?.contexts.push(context);
  }

  /** Raft has answered. False: no batch waits for this answer. */
  confirm(context: bigint, awaited: EntryId): boolean {
    const batch = this.#asking;
    if (batch === undefined || !batch.contexts.includes(context)) return false;
    batch.awaited = awaited;
    for (const waiter of batch.others) waiter(awaited.index);
    return true;
  }

  /** Releases the reads whose index and term the last applied entry has reached. */
  release(applied: EntryId): void {
    for (;;) {
      const batch = this.#batches[0];
      if (batch?.awaited === undefined) return;
      if (batch.awaited.index > applied.index || batch.awaited.term > applied.term) return;
      this.#batches.shift();
      for (const waiter of batch.waiters) waiter.ready();
    }
  }

  /** Fails the batches that have waited too long, and returns their number. */
  expire(now: number, timeoutMs: number): number {
    for (let count = 0; ; count++) {
      const batch = this.#batches[0];
      if (batch === undefined || now - batch.since < timeoutMs) return count;
      this.#batches.shift();
      for (const waiter of batch.waiters) waiter.fail(fail("timeout"));
    }
  }

  failAll(failure: Failure): void {
    const waiters = [...this.#batches.flatMap((batch) => batch.waiters), ...this.#arriving];
    this.#batches.length = 0;
    this.#arriving = [];
    this.#others = [];
    for (const waiter of waiters) waiter.fail(failure);
  }
}

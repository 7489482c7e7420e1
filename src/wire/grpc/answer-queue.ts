/** The part of a call that the queue uses. */
interface AnsweredCall {
  readonly isOpen: boolean;
  readonly caller?: { readonly token: string | undefined };
  /**
   * True if the call stays open but no longer counts against `MAKING_MAX`. The call may set this
   * while its queued work runs.
   */
  readonly hasReleasedCapacity?: boolean;
  /** See `ServerCall.hasSmallAnswer`. */
  readonly hasSmallAnswer?: boolean;
}

export interface AnswerQueueOptions {
  /** Whether the client has read enough earlier answers that another may be made for it. */
  readonly hasCapacity: () => boolean;
  /**
   * Whether this turn of the event loop has time for work that can wait. If the function is not
   * given, work never waits for time.
   */
  readonly mayWork?: (() => boolean) | undefined;
  /** Called when work is queued: `step` has to be called in a later turn. */
  readonly wantsTurn?: (() => void) | undefined;
}

/**
 * The most answers of one client that may be in progress at once, if they take several turns. Each
 * may hold much memory.
 */
const MAKING_MAX = 8;
/** What a small answer counts for, so that one connection can keep a slow disk busy. */
const SMALL_WEIGHT = 1 / 4;

/**
 * Calls of one client that may wait for their answer. More are refused. The server cannot stop
 * reading instead, because the client's WINDOW_UPDATE frames come after its requests.
 */
const WAITING_MAX = 100_000;

/** A map that hands out its oldest entry in constant time. */
class OldestFirst<K, V> extends Map<K, V> {
  /**
   * Points at the oldest entry. A new iterator for each `take` would take quadratic time, because
   * it passes all deleted entries again. `drop` ends it, since it keeps the map's old tables alive.
   */
  #oldest: Iterator<[K, V], undefined> | undefined = undefined;

  /** The map must not be empty. */
  take(): [K, V] {
    const entry = (this.#oldest ??= this.entries()).next().value!;
    this.delete(entry[0]);
    return entry;
  }

  drop(key: K): boolean {
    if (!this.delete(key)) return false;
    this.#oldest = undefined;
    return true;
  }
}

/**
 * Queues the work that makes the answers of one client. The work for one token runs in order of
 * arrival. The tokens take turns, since the connection of a proxy has the calls of many users.
 */
export class AnswerQueue {
  readonly #options: AnswerQueueOptions;
  /** The work by token. No inner map is empty. */
  readonly #waiting = new OldestFirst<string | undefined, OldestFirst<AnsweredCall, () => void>>();
  #count = 0;
  readonly #making = new Set<AnsweredCall>();

  constructor(options: AnswerQueueOptions) {
    this.#options = options;
  }

  /**
   * Runs `work` at once if nothing waits, the client has capacity and the turn has time, or if the
   * call's answer is already in progress. Otherwise `work` is queued after earlier work until
   * `step` runs it.
   */
  add(call: AnsweredCall, work: () => void): void {
    if (this.#waiting.size === 0 && this.#hasCapacity && (this.#options.mayWork?.() ?? true)) {
      this.#begin(call, work);
    } else if (this.#making.has(call)) work();
    else {
      const token = call.caller?.token;
      const works = this.#waiting.get(token) ?? new OldestFirst<AnsweredCall, () => void>();
      if (!works.has(call)) this.#count++;
      this.#waiting.set(token, works.set(call, work));
      this.#options.wantsTurn?.();
    }
  }

  /**
   * Drops a call's waiting work and frees its slot, when the call has ended or released its
   * capacity.
   */
  forget(call: AnsweredCall): void {
    const works = this.#count > 0 ? this.#waiting.get(call.caller?.token) : undefined;
    if (works?.drop(call) === true) {
      this.#count--;
      if (works.size === 0) this.#waiting.drop(call.caller?.token);
    }
    if (this.#making.size > 0 && this.#making.delete(call) && this.canStep) {
      this.#options.wantsTurn?.();
    }
  }

  /** Whether new calls should be refused. */
  get isFull(): boolean {
    return this.#count >= WAITING_MAX;
  }

  /** Whether work waits and the client has capacity for another answer. */
  get canStep(): boolean {
    return this.#waiting.size > 0 && this.#hasCapacity;
  }

  /** Runs the oldest work of the next token. */
  step(): void {
    if (this.#waiting.size === 0) return;
    const [token, works] = this.#waiting.take();
    const [call, work] = works.take();
    this.#count--;
    if (works.size > 0) this.#waiting.set(token, works);
    this.#begin(call, work);
  }

  get #hasCapacity(): boolean {
    return this.#hasSlot && this.#options.hasCapacity();
  }

  get #hasSlot(): boolean {
    if (this.#making.size < MAKING_MAX) return true;
    let weight = 0;
    for (const call of this.#making) weight += call.hasSmallAnswer === true ? SMALL_WEIGHT : 1;
    return weight < MAKING_MAX;
  }

  #begin(call: AnsweredCall, work: () => void): void {
    work();
    if (call.isOpen && call.hasReleasedCapacity !== true) this.#making.add(call);
  }
}

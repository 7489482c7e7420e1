/**
 * Bytes that are read from a connection in one piece of work. They hold a few dozen small requests.
 */
export const SHORT_BYTES = 4096;

/**
 * A connection whose work is done piece by piece. A piece is, for example, some requests or an
 * answer.
 */
export interface Worker {
  /** Does one piece of work. Returns whether there is more to do now. */
  step(): boolean;
  /**
   * Called when the worker's share of this turn is over, even if no work is left. Sends the output
   * so far, and stops reading the socket if input waits.
   */
  pause(): void;
}

/** Tells `Intake` when to stop working in this turn of the event loop, and when to go on. */
export interface TurnBudget {
  /** Whether this turn should end. */
  turnIsSpent(): boolean;
  /** Calls `work` in a later turn: the next one, or after a delay if the member is overloaded. */
  soon(work: () => void): void;
}

/**
 * Divides each turn of the event loop fairly among the connections. Requests are served at once
 * while the turn has time. The rest waits in a queue, from which each connection gets one piece of
 * work at a time. So a connection that sends much delays others by one piece in each round.
 * `member/work/job-scheduler.ts` divides the turns among long jobs, such as big ranges.
 */
export class Intake {
  readonly #budget: TurnBudget;
  readonly #queue = new Set<Worker>();
  #isScheduled = false;

  constructor(budget: TurnBudget) {
    this.#budget = budget;
  }

  /** Whether this turn has time for work that can wait. */
  get hasTime(): boolean {
    return !this.#budget.turnIsSpent();
  }

  /**
   * Serves a connection that has work. `bytes` says how much it has just received. The first piece
   * is done now, unless the connection already waits in the queue, or it received more than
   * `SHORT_BYTES` and the turn is spent. More pieces follow while there is time.
   */
  wake(worker: Worker, bytes = 0): void {
    const mustWait = bytes > SHORT_BYTES && !this.hasTime;
    if (mustWait) this.wait(worker);
    if (this.#queue.has(worker)) return worker.pause();
    while (worker.step()) {
      if (this.hasTime) continue;
      this.wait(worker);
      return worker.pause();
    }
  }

  /**
   * Serves a connection whose socket has drained: now if this turn has time, otherwise later. With
   * TLS, Node reports the drain within the turn of the write, so without this check a client that
   * reads fast could keep one turn going.
   */
  drained(worker: Worker): void {
    if (this.hasTime) this.wake(worker);
    else this.wait(worker);
  }

  /**
   * Runs work now if this turn has time, or else in a later one. For example, the last work for a
   * connection whose client has gone: closing a thousand TLS connections in one turn would delay
   * the heartbeats.
   */
  whenTime(work: () => void): void {
    if (this.hasTime) return work();
    const step = (): boolean => {
      work();
      return false;
    };
    this.wait({ step, pause: () => {} });
  }

  /** Queues a connection for a later turn. */
  wait(worker: Worker): void {
    this.#queue.add(worker);
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#budget.soon(() => this.#serveQueue());
  }

  /** Does one piece of work for each waiting connection, until the time is spent. */
  #serveQueue(): void {
    this.#isScheduled = false;
    const served = new Set<Worker>();
    // A connection that is queued again during the loop comes last.
    for (const worker of this.#queue) {
      this.#queue.delete(worker);
      served.add(worker);
      if (worker.step()) this.#queue.add(worker);
      if (!this.hasTime) break;
    }
    for (const worker of served) worker.pause();
    const [first] = this.#queue;
    if (first !== undefined) this.wait(first);
  }
}

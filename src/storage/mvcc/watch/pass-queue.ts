import type { Slices } from "../../../common/base/index.ts";
import { HistoryPass, PASS_RECORDS_MAX, type PassSource, PassWatchers } from "./catch-up.ts";
import type { History } from "./history.ts";
import type { Watcher } from "./watcher.ts";

/** Watchers that one pass over the history serves. */
const PASS_WATCHERS_MAX = 512;

interface PassQueueOptions {
  readonly source: PassSource;
  /** The oldest revision that the watchers of this queue may read. */
  readonly oldestOf: (history: History) => number;
  /** Sends the events of a pass, and takes its watchers out of the queue or to its end. */
  readonly send: (pass: HistoryPass) => Slices<void>;
}

/** Watchers that are behind and wait for a pass over the history. One pass runs at a time. */
export class PassQueue {
  readonly #options: PassQueueOptions;
  /** The longest waiting first. */
  readonly #ready = new Set<Watcher>();
  /** The watchers of the last pass. */
  #last: PassWatchers | undefined;
  #pass: Slices<void> | undefined;

  constructor(options: PassQueueOptions) {
    this.#options = options;
  }

  get hasWork(): boolean {
    return this.#pass !== undefined || this.#ready.size > 0;
  }

  add(watcher: Watcher): void {
    this.#ready.add(watcher);
  }

  delete(watcher: Watcher): void {
    this.#ready.delete(watcher);
  }

  /** Call this when a watcher is no longer behind. */
  forget(watcher: Watcher): void {
    this.delete(watcher);
    if (this.#last?.watchers.has(watcher) === true) this.#last = undefined;
  }

  /** Runs one slice, if there is work. */
  *step(): Slices<void> {
    if (!this.hasWork) return;
    const { done, value } = (this.#pass ??= this.#runPass()).next();
    if (done === true) this.#pass = undefined;
    else yield value;
  }

  *#runPass(): Slices<void> {
    const { source, oldestOf, send } = this.#options;
    const chosen = this.#choose();
    if (chosen.length === 0) return;
    const watchers = this.#last?.consistsOf(chosen) ? this.#last : new PassWatchers(chosen);
    this.#last = watchers;
    yield;
    const pass = new HistoryPass(watchers, oldestOf);
    yield* pass.read(source);
    yield* send(pass);
    pass.memory.end();
  }

  /**
   * The watchers of the next pass: the longest waiting one, and those that start in the part of the
   * history that its pass reads. Cancels watchers whose next revision is compacted.
   */
  #choose(): Watcher[] {
    const { history } = this.#options.source;
    const oldest = this.#options.oldestOf(history);
    const chosen: Watcher[] = [];
    for (const watcher of this.#ready) {
      const { stream, next } = watcher;
      const from = chosen[0]?.next ?? next;
      if (!stream.hasCapacity) {
        this.delete(watcher);
        stream.parked.add(watcher);
      } else if (next < oldest) stream.endCompacted(watcher, history.compactedRevision);
      else if (next >= from && next < from + PASS_RECORDS_MAX) chosen.push(watcher);
      if (chosen.length === PASS_WATCHERS_MAX) break;
    }
    return chosen;
  }
}

import type { PerformanceEntry, PerformanceObserver as Observer } from "node:perf_hooks";
import { Histogram } from "../base/index.ts";
import { after, type Timer } from "../timers/index.ts";

/** Bounds in seconds of CPU time. A turn should take less than 5 ms, and 20 ms are an error. */
const TURN_BOUNDS = [0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1];
const PAUSE_BOUNDS = [0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.03, 0.05, 0.1, 0.2, 0.5, 1];

/** The thread's CPU time is read at most this often. */
const READ_MS = 1;

/** The kinds of garbage collections. */
const KINDS: Readonly<Record<number, string>> = {
  1: "scavenge",
  2: "minor_mark_sweep",
  4: "mark_sweep_compact",
  8: "incremental_marking",
  16: "weak_callbacks",
};

/**
 * Measures how long the event loop was blocked: the main thread's CPU time in each turn, and the
 * pauses of the garbage collector. Wall time would include other processes on a busy machine.
 */
export class LoopMeter {
  /**
   * The CPU time of turns. Reading it is a system call, so it is read at most once a millisecond.
   * Turns in between take less than that, and their time is added to the next turn that is
   * measured. So a turn is counted at most a millisecond too long, and never too short.
   */
  readonly turns = new Histogram(TURN_BOUNDS);
  readonly pauses: ReadonlyMap<string, Histogram>;
  #observer: Observer | undefined;
  #timer: Timer | undefined;
  #readAt = 0;
  #cpuSeconds = 0;
  #isOver = false;

  constructor() {
    this.pauses = new Map(Object.values(KINDS).map((kind) => [kind, new Histogram(PAUSE_BOUNDS)]));
  }

  /**
   * Begins to measure after `afterMs`. Measuring loads a module of Node, so beginning at once would
   * delay the start of a member.
   */
  start(afterMs: number): void {
    this.#timer = after(afterMs, () => this.#begin()).unref();
  }

  #begin(): void {
    this.#observer = new PerformanceObserver((list) => {
      for (const entry of list.getEntries()) this.#paused(entry);
    });
    this.#observer.observe({ entryTypes: ["gc"] });
    this.#cpuSeconds = cpuSeconds();
    this.#readAt = performance.now();
    this.#next();
  }

  stop(): void {
    this.#isOver = true;
    this.#timer?.stop();
    this.#observer?.disconnect();
  }

  /** An unref'd immediate runs once in each turn, and does not keep the event loop awake. */
  #next(): void {
    setImmediate(this.#turn).unref();
  }

  readonly #turn = (): void => {
    if (this.#isOver) return;
    const now = performance.now();
    if (now - this.#readAt < READ_MS) this.turns.observe(0);
    else {
      const seconds = cpuSeconds();
      this.turns.observe(seconds - this.#cpuSeconds);
      this.#cpuSeconds = seconds;
      this.#readAt = performance.now();
    }
    this.#next();
  };

  #paused(entry: PerformanceEntry): void {
    const { kind } = (entry as unknown as { detail: { kind: number } }).detail;
    this.pauses.get(KINDS[kind] ?? "")?.observe(entry.duration / 1000);
  }
}

/**
 * The main thread's CPU time, or that of the process on Node 22, which has no function for a
 * thread.
 */
function cpuSeconds(): number {
  const { user, system } = (process.threadCpuUsage ?? process.cpuUsage)();
  return (user + system) / 1e6;
}

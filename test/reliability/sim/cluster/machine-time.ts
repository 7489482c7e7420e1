import { Prng } from "../../../../src/common/base/index.ts";
import type { TimePort } from "../../../../src/consensus/member/index.ts";
import type { DiskTime } from "../disk-calls.ts";
import type { Clock } from "./clock.ts";

/** The sleep between two compactions by revision. No flag sets it, and no run lasts that long. */
const BY_REVISION = { realMs: 300_000, simulatedMs: 2000 };

/** The longest wait for the next turn of the event loop. */
const TURN_MS_MAX = 8;
/** A CPU limit stops a machine once in each period. */
export const THROTTLE = { periodMs: 100, pauseMsMax: 60 };

/** The clock of a machine. It can run fast or slow, or stand still while the machine is paused. */
export class MachineClock {
  readonly clock: Clock;
  /** Whether each turn takes `TURN_MS_MAX`, as on a busy event loop. */
  isBusy = false;
  /** The turns that work has waited for while the machine was busy. */
  turns = 0;
  #rate = 1;
  /** The clock showed `#shown` when the simulated time was `#shownAt`. */
  #shown = 0;
  #shownAt = 0;
  /** The machine is paused until then. */
  #frozenUntil = 0;
  /** Work that waits for the end of the pause, in order. */
  readonly #waiting: (() => void)[] = [];

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** Milliseconds on this machine. Includes the time that the current turn has taken so far. */
  now(): number {
    return this.#shown + (this.present - this.#shownAt) * this.#rate;
  }

  /** The simulated time at which work on this machine happens next: now, or after its pause. */
  get present(): number {
    return Math.max(this.clock.now, this.#frozenUntil);
  }

  setRate(rate: number): void {
    this.#shown = this.now();
    this.#shownAt = this.present;
    this.#rate = rate;
  }

  /**
   * Pauses the machine. Its monotonic clock goes on, or stands still like that of a suspended
   * machine. Its wall clock always goes on.
   */
  freeze(ms: number, clock: "goes" | "stands"): void {
    const shown = this.now();
    this.#frozenUntil = Math.max(this.#frozenUntil, this.clock.now + ms);
    if (clock === "goes") return;
    this.#shown = shown;
    this.#shownAt = this.#frozenUntil;
  }

  /** From now on, pauses the machine for a part of each period, as a CPU limit does. */
  throttle(random: Prng): void {
    this.freeze(random.below(THROTTLE.pauseMsMax), "goes");
    this.clock.after(THROTTLE.periodMs, () => this.throttle(random));
  }

  /** Lets time pass in which nothing else happens on this machine. */
  pass(ms: number): void {
    this.#frozenUntil = this.present + ms;
  }

  /** Calls `work` after some milliseconds of this machine, or at the end of a pause. */
  after(ms: number, work: () => void): void {
    this.clock.at(this.present + Math.max(0, ms) / this.#rate, () => this.run(work));
  }

  /** Calls `work` in the next turn of a busy machine. Work that waits side by side shares a turn. */
  afterTurn(work: () => void): void {
    const turn = this.turns + 1;
    this.after(TURN_MS_MAX, () => {
      this.turns = Math.max(this.turns, turn);
      work();
    });
  }

  /** Calls `work` now, or at the end of a pause. */
  run(work: () => void): void {
    if (this.#waiting.length === 0 && this.clock.now >= this.#frozenUntil) return work();
    if (this.#waiting.push(work) === 1) this.clock.at(this.#frozenUntil, () => this.#goOn());
  }

  #goOn(): void {
    if (this.clock.now < this.#frozenUntil) {
      this.clock.at(this.#frozenUntil, () => this.#goOn());
      return;
    }
    const work = this.#waiting.shift();
    if (work === undefined) return;
    work();
    // Each piece of work settles before the next begins, because it may pause the machine again.
    if (this.#waiting.length > 0) this.clock.at(this.clock.now, () => this.#goOn());
  }
}

/** The time of one process. After the end of the process, none of its timers fires. */
export class LifeTime implements TimePort, DiskTime {
  readonly #machine: MachineClock;
  readonly #random: Prng;
  readonly #origin: number;
  isOver = false;
  /** Takes what a timer or work from outside throws, like a handler of uncaught errors. */
  onUncaught: (error: unknown) => void = (error) => {
    throw error;
  };
  /** Factor by which file calls take longer than usual. */
  diskFactor = 1;
  /** What each read takes beyond the usual time. */
  readMs = 0;
  /** File calls that match take `leastMs` or more, and do not end before the simulated time `until`. */
  diskDelay: { readonly of: RegExp; readonly leastMs: number; readonly until: number } | undefined;

  constructor(machine: MachineClock, seed: number) {
    this.#machine = machine;
    this.#random = new Prng(seed);
    // Each process counts time from a random start.
    this.#origin = machine.now() - this.#random.below(1_000_000);
  }

  now(): number {
    return this.#machine.now() - this.#origin;
  }

  /** Random, so that sliced work yields at every possible point. */
  turnIsSpent(): boolean {
    return this.#random.oneIn(6);
  }

  nextTurn(): Promise<void> {
    if (this.#machine.isBusy) return new Promise((resolve) => this.soon(resolve));
    return this.sleep(this.#random.oneIn(4) ? this.#random.below(TURN_MS_MAX) : 0);
  }

  soon(work: () => void): void {
    if (this.#machine.isBusy) this.#machine.afterTurn(() => this.#live(work));
    else this.after(0, work);
  }

  sleep(ms: number): Promise<void> {
    const simulatedMs = ms === BY_REVISION.realMs ? BY_REVISION.simulatedMs : ms;
    return new Promise((resolve) => this.after(simulatedMs, resolve));
  }

  after(ms: number, work: () => void): void {
    this.#machine.after(ms, () => this.#live(work));
  }

  /** Delivers work from outside, which waits while the machine is paused. */
  arrive(work: () => void): void {
    this.#machine.run(() => this.#live(work));
  }

  pass(ms: number): void {
    this.#machine.pass(ms);
  }

  /** Duration of a file call. Most are short; some are so long that much happens meanwhile. */
  callMs(line: string): number {
    const ms = this.#random.below(1000) / 2000;
    const readMs = line.startsWith("read ") ? this.readMs : 0;
    const usualMs = readMs + (this.#random.oneIn(20) ? 40 * ms : ms) * this.diskFactor;
    const delay = this.diskDelay;
    if (delay?.of.test(line) !== true) return usualMs;
    return usualMs + Math.max(delay.leastMs, delay.until - this.#machine.present);
  }

  #live(work: () => void): void {
    try {
      if (!this.isOver) work();
    } catch (error) {
      this.onUncaught(error);
    }
  }
}

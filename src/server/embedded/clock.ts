import { after, type Timer } from "../../common/timers/index.ts";
import type { TimePort } from "../../consensus/member/index.ts";
import { loopTime } from "../process/index.ts";
import { Gate } from "./gate.ts";

/**
 * Turns of the event loop that `settle` waits. Disk and links are in memory, so a request takes a
 * number of turns that does not depend on the speed of the machine.
 */
const SETTLE_TURNS = 64;

/** Lets requests that are under way finish, and their answers reach clients in this process. */
export async function settle(): Promise<void> {
  for (let turn = 0; turn < SETTLE_TURNS; turn++) await loopTime.nextTurn();
}

interface Sleeper {
  readonly until: number;
  readonly wake: () => void;
  timer?: Timer;
}

/**
 * The clock of one run of a member: real time, plus the milliseconds that `push` has added. A kill
 * stops its timers for good.
 */
export class MemberClock implements TimePort {
  /** Closed while the member is paused: its time goes on, but its work waits. */
  readonly gate = new Gate();
  readonly #sleepers = new Set<Sleeper>();
  #pushedMs = 0;
  #isPushing = false;
  #isStopped = false;

  now(): number {
    return loopTime.now() + this.#pushedMs;
  }

  turnIsSpent(since = Number.NEGATIVE_INFINITY): boolean {
    return loopTime.turnIsSpent(since - this.#pushedMs);
  }

  nextTurn(): Promise<void> {
    return new Promise((resume) => this.soon(resume));
  }

  soon(work: () => void): void {
    loopTime.soon(() => {
      if (!this.#isStopped) this.gate.pass(work);
    });
  }

  sleep(ms: number): Promise<void> {
    return new Promise((wake) => {
      if (this.#isStopped) return;
      const sleeper = { until: this.now() + ms, wake };
      this.#sleepers.add(sleeper);
      if (!this.#isPushing) this.#schedule(sleeper);
    });
  }

  /** Moves the time forward. Calls must not overlap. */
  async push(ms: number): Promise<void> {
    this.#pushedMs += ms;
    // Timers are held back until the requests under way have finished. Otherwise the next tick
    // would fail these requests as timed out.
    this.#isPushing = true;
    for (const { timer } of this.#sleepers) timer?.stop();
    await settle();
    this.#isPushing = false;
    for (const sleeper of this.#sleepers) this.#schedule(sleeper);
  }

  /** Drops all work that waits for this clock, so that the member stands still for good. */
  stop(): void {
    this.#isStopped = true;
    for (const { timer } of this.#sleepers) timer?.stop();
    this.#sleepers.clear();
  }

  #schedule(sleeper: Sleeper): void {
    sleeper.timer = after(sleeper.until - this.now(), () => {
      this.#sleepers.delete(sleeper);
      this.gate.pass(sleeper.wake);
    });
  }
}

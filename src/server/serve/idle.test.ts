import assert from "node:assert/strict";
import { test } from "node:test";
import { freshDir } from "../../../test/lib/processes.ts";
import { LoopTime } from "../process/time.ts";
import { HOST, TestServer } from "./testkit.ts";

/** A clock that jumps from one timer to the next. */
class JumpingTime extends LoopTime {
  #nowMs = 0;
  readonly #timers: { readonly atMs: number; readonly wake: () => void }[] = [];

  override now(): number {
    return this.#nowMs;
  }

  override sleep(ms: number): Promise<void> {
    return new Promise((wake) => this.#timers.push({ atMs: this.#nowMs + ms, wake }));
  }

  /** Fires the timers of the next `ms` one by one, and returns their number. */
  async pass(ms: number): Promise<number> {
    const endMs = this.#nowMs + ms;
    for (let fired = 0; ; fired++) {
      const [next] = this.#timers.sort((a, b) => a.atMs - b.atMs);
      if (next === undefined || next.atMs > endMs) return fired;
      this.#timers.shift();
      this.#nowMs = next.atMs;
      next.wake();
      await this.nextTurn();
    }
  }
}

test("an idle member has one timer for each tick of raft, and no other", async (t) => {
  const time = new JumpingTime();
  // A small segment of the log is filled with zeros in one piece.
  const host = { ...HOST, time, segmentBytes: 64 * 1024 };
  const server = await TestServer.start(freshDir(), [], host);
  t.after(() => server.stop());
  await time.pass(100);
  // Two timers remain from the start: the limits for a hang and for the first comparison.
  assert.equal(await time.pass(10_000), 100 + 2);
});

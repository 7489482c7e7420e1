import type { World } from "../backup/world.ts";

/** Most work takes about as long as a message. Some outlasts a heartbeat, or a round of questions. */
const DELAY = { usualMsMax: 10, longMsMax: 600, longOneIn: 20 };

/** Does work in its order, each piece after a random time, as a member's log and applier do. */
export class LateQueue {
  readonly #world: World;
  #length = 0;
  #lastAtMs = 0;

  constructor(world: World) {
    this.#world = world;
  }

  get isEmpty(): boolean {
    return this.#length === 0;
  }

  /** Simulated time stands still until `work` has resolved. */
  add(work: () => Promise<void> | void): void {
    const world = this.#world;
    const msMax = world.random.oneIn(DELAY.longOneIn) ? DELAY.longMsMax : DELAY.usualMsMax;
    this.#lastAtMs = Math.max(this.#lastAtMs, world.nowMs + world.between(0, msMax));
    this.#length++;
    world.after(this.#lastAtMs - world.nowMs, () => {
      this.#length--;
      return work();
    });
  }
}

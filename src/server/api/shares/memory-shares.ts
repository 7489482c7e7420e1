import type { Holder } from "../../../wire/policy/index.ts";
import type { MemoryLevel, MemoryPort } from "../context.ts";
import type { Holders } from "../holders/holders.ts";
import { Tally } from "./tally.ts";

/**
 * Estimates for whom the member uses its memory. The estimates only rank the holders: whether
 * memory is short is measured.
 */
export class MemoryShares {
  /** Bytes of open connections, watch streams and watches. */
  readonly held = new Tally<Holder>();
  /** Bytes of recent lists. An answer stays in memory until it is sent and collected. */
  readonly listed = new Tally<Holder>();
  readonly memory: MemoryPort;
  readonly holders: Holders;

  constructor(memory: MemoryPort, holders: Holders) {
    this.memory = memory;
    this.holders = holders;
  }

  /** Whether shares apply, and some holder has enough to be called the largest. */
  get hasLargest(): boolean {
    const isNotable = this.#isNotable(this.held) || this.#isNotable(this.listed);
    return isNotable && this.holders.areUsersSharing;
  }

  isLargest(holder: Holder, kind: "held" | "listed"): boolean {
    return this.#isNotable(this[kind]) && this[kind].isAmongLargest(holder);
  }

  /** Whether others have taken the memory. This holder's watches and lists then count as light. */
  isSpared(holder: Holder): boolean {
    return this.hasLargest && !this.isLargest(holder, "held") && !this.isLargest(holder, "listed");
  }

  /**
   * Whether the holder may open nothing further. It is stopped at the level `early` only if watches
   * and connections are the main use of memory.
   */
  isExceeded(holder: Holder, early: MemoryLevel = "short"): boolean {
    if (!this.isLargest(holder, "held") || !this.holders.limits(holder)) return false;
    const isEarly = this.held.total >= this.memory.budget.mainBytes;
    return this.memory.hasReached(isEarly ? early : "scarce");
  }

  #isNotable({ total }: Tally<Holder>): boolean {
    return total >= this.memory.budget.notableBytes;
  }
}

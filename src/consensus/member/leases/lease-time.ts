import type { DiskMonitor } from "../health/disk-monitor.ts";
import { hasQuorumOf, type VoterOptions } from "../leader/voters.ts";
import type { TimePort } from "../ports.ts";
import { leaseAllowanceMs } from "../timeouts.ts";

export interface LeaseTimeOptions extends VoterOptions {
  readonly diskMonitor: Pick<DiskMonitor, "refusal" | "isApplyingStuck">;
  readonly time: Pick<TimePort, "now">;
  readonly tickMs: number;
}

/**
 * Lets the `LeaseClock` run while this leader can take renewals. A renewal through another member
 * needs a quorum to answer a heartbeat, and then waits until all committed entries are applied.
 */
export class LeaseTime {
  readonly #options: LeaseTimeOptions;
  /** The members that have answered a heartbeat since the clock was last allowed to run on. */
  readonly #answered = new Set<bigint>();

  constructor(options: LeaseTimeOptions) {
    this.#options = options;
  }

  heartbeatAnswered(by: bigint): void {
    if (this.#options.state.members.get(by) !== undefined) this.#answered.add(by);
  }

  /** To be called with each tick of raft's clock, after the disk monitor. */
  ticked(): void {
    const { diskMonitor, state, time, tickMs } = this.#options;
    if (diskMonitor.refusal !== undefined || diskMonitor.isApplyingStuck) return;
    if (!hasQuorumOf((id) => this.#answered.has(id), this.#options)) return;
    this.#answered.clear();
    state.lessor.clock.allow(time.now(), leaseAllowanceMs(tickMs));
  }
}

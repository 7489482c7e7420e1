import { idToHex } from "../../../state/cluster/index.ts";
import type { MemberMetrics } from "../checks/metrics.ts";
import type { BasicLogger, TextPort, TimePort } from "../ports.ts";

/** A heartbeat is late after this many intervals (etcd: 2). */
const LATE_HEARTBEATS = 2;

export interface HeartbeatMonitorOptions {
  readonly tickMs: number;
  readonly time: Pick<TimePort, "now">;
  readonly logger: BasicLogger;
  readonly text: TextPort;
  readonly metrics: MemberMetrics;
}

/**
 * Warns when this member, as the leader, is too busy to send heartbeats in time (etcd:
 * `contention`).
 */
export class HeartbeatMonitor {
  readonly #options: HeartbeatMonitorOptions;
  readonly #sentAt = new Map<bigint, number>();

  constructor(options: HeartbeatMonitorOptions) {
    this.#options = options;
  }

  /** There is a new leader. */
  restart(): void {
    this.#sentAt.clear();
  }

  /** A heartbeat is being sent to a member. */
  sent(to: bigint): void {
    const { tickMs, time, logger, text, metrics } = this.#options;
    const now = time.now();
    const expectedMs = LATE_HEARTBEATS * tickMs;
    const exceededMs = now - (this.#sentAt.get(to) ?? now) - expectedMs;
    this.#sentAt.set(to, now);
    if (exceededMs <= 0) return;
    logger.warn(
      "leader failed to send out heartbeat on time; took too long, leader is overloaded likely from slow disk",
      {
        to: idToHex(to),
        "heartbeat-interval": text.duration(tickMs),
        "expected-duration": text.duration(expectedMs),
        "exceeded-duration": text.duration(exceededMs),
      },
    );
    metrics.heartbeatsLate++;
  }
}

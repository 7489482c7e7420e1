import { type CallContext, type Client, lease, pipelined } from "../core/index.ts";

/** The reason for a machine without a sign of life. */
export const SILENT = "has not renewed its lease: it may be paused, cut off or gone";

/** What members have said of one lease. */
export interface Observed {
  /** The remaining time in the last answer, rounded down, and the term of that answer. */
  readonly seconds: number;
  readonly term: number;
  /** Whether the remaining time has ever risen. */
  readonly hasRisen: boolean;
  /** The time since the last renewal, rounded up. A new leader sets it back to 0. */
  readonly idleSeconds: number;
  /** Whether less than half of the lease's time is left. Holders renew after a third at most. */
  readonly isOverdue: boolean;
}

/**
 * Adds an answer to what is known. Only a renewal or a new leader makes the remaining time of a
 * lease rise. That it has not fallen proves nothing: a leader that stalls stops the leases' clock.
 */
export function observe(
  before: Observed | undefined,
  answer: { readonly seconds: number; readonly granted: number; readonly term: number },
): Observed {
  const { seconds, granted, term } = answer;
  // Only a leader that has just taken over has the whole granted time, or more.
  const isRenewed = before?.term === term && before.seconds < seconds && seconds < granted;
  const hasRisen = before?.hasRisen === true || isRenewed;
  const isOverdue = seconds < Math.floor(granted / 2) || seconds < 0;
  return { seconds, term, hasRisen, isOverdue, idleSeconds: granted - seconds };
}

/**
 * Finds out which leases are being renewed. A report alone does not show that its machine is there:
 * the machine may be paused or cut off, and a restore brings back old reports with their leases.
 */
export class Renewals {
  readonly #client: Client;
  readonly #observed = new Map<string, Observed>();

  constructor(client: Client) {
    this.#client = client;
  }

  /** `id` is unsigned and hexadecimal. */
  of(id: string): Observed | undefined {
    return this.#observed.get(id);
  }

  /** Only the renewals after the next sample will count. */
  forget(): void {
    this.#observed.clear();
  }

  /** Asks for each lease once. Rejects with `StatusError`. */
  async sample(ids: readonly string[], limits: () => CallContext): Promise<void> {
    const answers = pipelined(ids, async (id) => {
      const ID = BigInt.asIntN(64, BigInt(`0x${id}`));
      return [id, await this.#client.call(lease.timeToLive, { ID }, limits())] as const;
    });
    for await (const [id, { TTL: seconds, grantedTTL: granted, header }] of answers) {
      const term = header?.raftTerm ?? 0;
      this.#observed.set(id, observe(this.of(id), { seconds, granted, term }));
    }
  }
}

import { type CallContext, type Client, lease, pipelined } from "../core/index.ts";

/** Members tell the remaining time of a lease in whole seconds. The rest allows for their clocks. */
const SECOND_MS = 1_010;

/** What a member has said of a lease, and when that arrived, by `performance.now()`. */
export interface Sample {
  readonly seconds: number;
  readonly term: number;
  readonly at: number;
}

/**
 * Whether a lease was renewed between two samples, of which the second was asked for at `askedAt`.
 * Without a renewal, it loses at least the whole seconds between them. A new leader gives each
 * lease its whole time again, so both samples must be of one term.
 */
export function wasRenewed(first: Sample, second: Sample, askedAt: number): boolean {
  const lost = Math.floor((askedAt - first.at) / SECOND_MS);
  return first.term === second.term && second.seconds > first.seconds - lost;
}

/**
 * Finds out which leases are being renewed. A report alone does not show that its machine is there:
 * the machine may be paused or cut off, and a restore brings back old reports with their leases.
 */
export class Renewals {
  readonly #client: Client;
  /** By the lease's id in hexadecimal. */
  readonly #samples = new Map<string, Sample>();
  readonly #renewed = new Set<string>();

  constructor(client: Client) {
    this.#client = client;
  }

  has(id: string): boolean {
    return this.#renewed.has(id);
  }

  /** Asks for those leases whose answer can tell something new. Rejects with `StatusError`. */
  async sample(ids: Iterable<string>, limits: () => CallContext): Promise<void> {
    const isDue = (id: string): boolean =>
      !this.has(id) && performance.now() - (this.#samples.get(id)?.at ?? -Infinity) >= SECOND_MS;
    for await (const _ of pipelined([...ids].filter(isDue), (id) => this.#sample(id, limits())));
  }

  async #sample(id: string, context: CallContext): Promise<void> {
    const askedAt = performance.now();
    const answer = await this.#client.call(lease.timeToLive, { ID: BigInt(`0x${id}`) }, context);
    const { TTL: seconds, grantedTTL, header } = answer;
    // The lease is gone, or a leader has just taken over, and has not begun to count.
    if (seconds < 0 || seconds > grantedTTL) return void this.#samples.delete(id);
    const sample = { seconds, term: header?.raftTerm ?? 0, at: performance.now() };
    const first = this.#samples.get(id);
    if (first?.term !== sample.term) this.#samples.set(id, sample);
    else if (wasRenewed(first, sample, askedAt)) this.#renewed.add(id);
  }
}

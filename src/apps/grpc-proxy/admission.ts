/**
 * Limits for the calls that wait for a member, and for the bytes of their requests. One client may
 * use a quarter of each.
 */
const CALLS_MAX = 160_000;
const BYTES_MAX = 256 * 1024 * 1024;
const CLIENT_SHARE = 0.25;

interface Load {
  calls: number;
  bytes: number;
}

/** Limits what the proxy holds for its clients while members are slow or unreachable. */
export class Admission {
  readonly #total: Load = { calls: 0, bytes: 0 };
  readonly #byClient = new Map<string, Load>();

  /**
   * Counts a call of `client` with a request of `bytes`. Returns false, and counts nothing, if a
   * limit is reached. After true, call `leave` with the same arguments when the call ends.
   */
  enter(client: string, bytes: number): boolean {
    const own = this.#byClient.get(client) ?? { calls: 0, bytes: 0 };
    if (!hasCapacity(own, CLIENT_SHARE) || !hasCapacity(this.#total, 1)) return false;
    this.#byClient.set(client, own);
    this.#count(own, 1, bytes);
    return true;
  }

  leave(client: string, bytes: number): void {
    const own = this.#byClient.get(client)!;
    this.#count(own, -1, -bytes);
    if (own.calls === 0) this.#byClient.delete(client);
  }

  #count(own: Load, calls: number, bytes: number): void {
    for (const load of [own, this.#total]) {
      load.calls += calls;
      load.bytes += bytes;
    }
  }
}

function hasCapacity({ calls, bytes }: Load, share: number): boolean {
  return calls < CALLS_MAX * share && bytes < BYTES_MAX * share;
}

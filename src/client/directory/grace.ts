import { sleep } from "../../common/timers/index.ts";
import { oppositeKeyOf } from "./layout.ts";
import type { Pair, Table } from "./table.ts";

/**
 * The time for owners to reconnect. After it, the grace period goes on second by second, for as
 * long as each second brings an instance back, but for at most `RETURN_SECONDS_MAX` seconds.
 */
const RETURN_MS = 3_000;
const RETURN_SECONDS_MAX = 30;

/**
 * The grace period after an outage. A cluster that was frozen, restored, or cut off from all owners
 * comes back without their leases, and so without their records. During the grace period, a record
 * that is under neither of its two keys stays in the table, because its owner may still register it
 * again. All other changes, such as a failed check, take effect at once.
 */
export class GracePeriod {
  readonly #table: Table;
  /** The keys that the table keeps although the cluster no longer has them. */
  readonly #missing = new Set<string>();
  #hasReturns = false;

  constructor(table: Table) {
    this.#table = table;
  }

  /** The keys of the records that the table has and the cluster lacks. */
  get missing(): ReadonlySet<string> {
    return this.#missing;
  }

  /**
   * Like `Table.put`. A missing record also counts as returned if it comes back under its opposite
   * key, which happens when its health has changed.
   */
  put(pair: Pair): string {
    const key = this.#table.put(pair);
    const oppositeKey = oppositeKeyOf(key);
    if (oppositeKey !== undefined && this.#missing.delete(oppositeKey)) {
      this.#table.delete(oppositeKey);
      this.#hasReturns = true;
    }
    if (this.#missing.delete(key)) this.#hasReturns = true;
    return key;
  }

  /**
   * Deletes a drain mark, or a record that has moved to its opposite key. Any other record stays in
   * the table, and is noted as missing.
   */
  delete(key: string): void {
    const oppositeKey = oppositeKeyOf(key);
    if (oppositeKey === undefined || this.#table.has(oppositeKey)) this.#table.delete(key);
    else this.#missing.add(key);
  }

  /** Resolves when missing records have stopped coming back, or when the signal aborts. */
  async awaitOwners(signal: AbortSignal): Promise<void> {
    await sleep(RETURN_MS, signal);
    let secondsLeft = RETURN_SECONDS_MAX;
    do {
      this.#hasReturns = false;
      await sleep(1_000, signal);
    } while (this.#hasReturns && --secondsLeft > 0);
  }
}

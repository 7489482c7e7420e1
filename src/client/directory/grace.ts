import { sleep } from "../../common/timers/index.ts";
import { oppositeKeyOf } from "./layout.ts";
import type { Pair, Table } from "./table.ts";

/** Time for owners to connect. Each further second must bring instances back. */
const RETURN_MS = 3_000;
const RETURN_SECONDS_MAX = 30;

/**
 * The first seconds after an outage. A cluster that was frozen, restored, or cut off from all
 * owners comes back without leases. So a record that has vanished without a trace stays in the
 * table while its owner may still return. All other changes, such as a failed check, count at once.
 */
export class GracePeriod {
  readonly #table: Table;
  /** The keys that only the table still has. */
  readonly #missing = new Set<string>();
  #hasReturns = false;

  constructor(table: Table) {
    this.#table = table;
  }

  /** The keys of the records that the table has and the cluster lacks. */
  get missing(): ReadonlySet<string> {
    return this.#missing;
  }

  /** As `Table.put`. An owner may return with another verdict, and so under the other key. */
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

  /** As `Table.delete` for a mark, and for a record that has moved. Keeps any other record. */
  delete(key: string): void {
    const oppositeKey = oppositeKeyOf(key);
    if (oppositeKey === undefined || this.#table.has(oppositeKey)) this.#table.delete(key);
    else this.#missing.add(key);
  }

  /** Resolves when owners have ceased to return, or the signal aborts. */
  async awaitOwners(signal: AbortSignal): Promise<void> {
    await sleep(RETURN_MS, signal);
    let secondsLeft = RETURN_SECONDS_MAX;
    do {
      this.#hasReturns = false;
      await sleep(1_000, signal);
    } while (this.#hasReturns && --secondsLeft > 0);
  }
}

import { isDeepStrictEqual } from "node:util";
import { rangesOf } from "../core/index.ts";
import { bytesToAnyText, crc32c } from "../../common/base/index.ts";
import type { api } from "../../wire/proto/index.ts";
import type { Drain, Instance } from "./instance.ts";
import { BrokenRecord, decodeMark, decodeRecord, type KeyParts, keyPartsOf } from "./layout.ts";

/** The instances and drains of one service. Each list is sorted by address. */
export interface Listing {
  readonly instances: readonly Instance[];
  /** The passing instances. */
  readonly healthy: readonly Instance[];
  /** Includes the drains of addresses at which no instance is registered. */
  readonly drains: readonly ListedDrain[];
}

export interface ListedDrain extends Drain {
  /**
   * Whether the address has a record under `services/` all the same. An owner that ignores drains
   * has written it, and consumers that read only that prefix send traffic there.
   */
  readonly isRegisteredAgain: boolean;
}

export const NOTHING: Listing = { instances: [], healthy: [], drains: [] };

export type Pair = Pick<api.KeyValue, "key" | "value">;

/** The decoded keys of the directory. A row without `health` is a drain mark. */
export class Table {
  /** The decoded records and drain marks, by the name of their service and then by their key. */
  readonly #rows = new Map<string, Map<string, Instance | Drain>>();
  /** The checksums of the values that were reported as broken, by key. */
  readonly #broken = new Map<string, number>();
  /** The services whose keys have changed. The user of the table clears this set. */
  readonly changed = new Set<string>();
  readonly #onBroken: (error: BrokenRecord) => void;

  constructor(onBroken: (error: BrokenRecord) => void) {
    this.#onBroken = onBroken;
  }

  *keys(): Generator<string> {
    for (const rows of this.#rows.values()) yield* rows.keys();
    yield* this.#broken.keys();
  }

  has(key: string): boolean {
    return this.#rows.get(keyPartsOf(key)?.service ?? "")?.has(key) === true;
  }

  /**
   * Stores a pair, and returns its key as text. A broken value is reported once, and the key keeps
   * its last good value.
   */
  put(pair: Pair): string {
    const key = bytesToAnyText(pair.key);
    const parts = keyPartsOf(key);
    const row = parts && this.#decode(key, parts, pair.value);
    if (row === undefined) return key;
    this.#broken.delete(key);
    const rows = this.#rows.get(row.service) ?? new Map<string, Instance | Drain>();
    if (isDeepStrictEqual(rows.get(key), row)) return key;
    this.#rows.set(row.service, rows.set(key, row));
    this.changed.add(row.service);
    return key;
  }

  delete(key: string): void {
    this.#broken.delete(key);
    const { service = "" } = keyPartsOf(key) ?? {};
    const rows = this.#rows.get(service);
    if (rows?.delete(key) !== true) return;
    if (rows.size === 0) this.#rows.delete(service);
    this.changed.add(service);
  }

  /** Builds the listing of a service. Several records with one address count as one instance. */
  listing(service: string): Listing {
    const marks: Drain[] = [];
    const byAddress = new Map<string, Instance>();
    for (const row of this.#rows.get(service)?.values() ?? []) {
      if (!("health" in row)) marks.push(row);
      else if (byAddress.get(row.address)?.health !== "passing") byAddress.set(row.address, row);
    }
    const drains = sorted(marks).map(({ address, reason, since }): ListedDrain => {
      const instance = byAddress.get(address);
      if (instance) byAddress.set(address, { ...instance, health: "drained", reason });
      return { service, address, reason, since, isRegisteredAgain: instance?.health === "passing" };
    });
    const instances = sorted(byAddress.values());
    const passing = instances.filter(({ health }) => health === "passing");
    const healthy = passing.length === instances.length ? instances : passing;
    return { instances, healthy, drains };
  }

  #decode(key: string, parts: KeyParts, value: Uint8Array): Instance | Drain | undefined {
    // An empty key such as `services/api/` only marks a folder.
    if (parts.id === "" && value.length === 0) return undefined;
    try {
      if (parts.root === "mark") return decodeMark(parts, value);
      const instance = decodeRecord(parts, value);
      // The root of the key decides the health, as it does for Go's resolver.
      const isUp = parts.root === "up";
      if (isUp === (instance.health === "passing")) return instance;
      return { ...instance, health: isUp ? "passing" : "drained", reason: "" };
    } catch (error) {
      const checksum = crc32c(0, value);
      if (this.#broken.get(key) !== checksum)
        this.#onBroken(new BrokenRecord(key, (error as Error).message));
      this.#broken.set(key, checksum);
      return undefined;
    }
  }
}

/** The listings of all services that occur in these pairs, sorted by name. */
export function listingsOf(
  pairs: Iterable<Pair>,
  onBroken: (error: BrokenRecord) => void,
): Map<string, Listing> {
  const table = new Table(onBroken);
  for (const pair of pairs) table.put(pair);
  return new Map([...table.changed].sort().map((service) => [service, table.listing(service)]));
}

/** The listing in the answer to `readTxn(service)`. */
export function listingOf(
  service: string,
  { responses }: api.TxnResponse,
  onBroken: (error: BrokenRecord) => void = () => {},
): Listing {
  const pairs = rangesOf(responses).flatMap(({ kvs }) => kvs);
  return listingsOf(pairs, onBroken).get(service) ?? NOTHING;
}

function sorted<T extends { readonly address: string }>(items: Iterable<T>): T[] {
  return Array.from(items).sort((a, b) => (a.address < b.address ? -1 : 1));
}

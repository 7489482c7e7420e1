/** What a template sees: `keys` and `services`. */
import { isIP } from "node:net";
import { hostPortOf, type Instance } from "../../client/directory/index.ts";
import { SliceBudget, type Slices, sortInSlices } from "../../common/base/index.ts";
import type { Pair } from "./keys.ts";

const ITEM_NANOSECONDS = 1_500;

/** The state of the cluster that one file is made from. */
export interface Snapshot {
  /** All keys of the prefix at one revision, in any order. */
  readonly pairs: readonly Pair[];
  /** The healthy instances of each of the template's services. */
  readonly services: ReadonlyMap<string, readonly Instance[]>;
}

export type Dictionary = Record<string, unknown>;

/** A map for Liquid in which no name is special, not even `__proto__` or `size`. */
export function dictionary(pairs: Iterable<readonly [string, unknown]> = []): Dictionary {
  const map: Dictionary = Object.create(null);
  // Liquid would answer a missing `size` with the number of entries.
  Object.defineProperty(map, "size", { configurable: true });
  for (const [name, value] of pairs) add(map, name, value);
  return map;
}

function add(map: Dictionary, name: string, value: unknown): void {
  if (name === "size") delete map[name];
  map[name] = value;
}

export function isDictionary(value: unknown): value is Dictionary {
  return typeof value === "object" && value !== null && Object.getPrototypeOf(value) === null;
}

/** The keys are sorted, so that equal states give equal files on all machines. */
export function* variablesOf(snapshot: Snapshot): Slices<Dictionary> {
  const budget = new SliceBudget();
  const [keys, services] = [dictionary(), dictionary()];
  const sorted = yield* sortInSlices(snapshot.pairs, (a, b) => (a.key < b.key ? -1 : 1));
  for (const { name, value } of sorted) {
    add(keys, name, value);
    budget.spend(ITEM_NANOSECONDS);
    if (budget.isSpent()) yield;
  }
  for (const [name, instances] of snapshot.services) {
    const list: Dictionary[] = [];
    add(services, name, list);
    for (const instance of instances) {
      list.push(variableOf(instance));
      budget.spend(ITEM_NANOSECONDS);
      if (budget.isSpent()) yield;
    }
  }
  return dictionary(Object.entries({ keys, services }));
}

function variableOf({ address, tags, metadata }: Instance): Dictionary {
  const { host, port } = hostPortOf(address)!;
  const isIp = isIP(host) !== 0;
  return { address, host, port, is_ip: isIp, tags, metadata: dictionary(Object.entries(metadata)) };
}

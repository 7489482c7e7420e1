/** What a template sees: `keys`, `services`, and what its options name of this machine. */
import { isIP } from "node:net";
import { hostPortOf, type Instance } from "../../client/directory/index.ts";
import { SliceBudget, type Slices, sortInSlices } from "../../common/base/index.ts";
import type { Pair } from "./keys.ts";
import { add, type Dictionary, dictionary } from "./language/values.ts";

const ITEM_NANOSECONDS = 1_500;

/** What a template sees of an instance. */
export type Listed = Pick<Instance, "address" | "tags" | "metadata">;

/** The keys of one prefix, in any order. A template sees `folder` in place of the prefix. */
export interface Mounted {
  readonly prefix: string;
  readonly folder: string;
  readonly pairs: readonly Pair[];
}

/** The state that one file is made from. */
export interface Snapshot {
  /** All at one revision. Of two keys with one name, that of the later prefix counts. */
  readonly keys: readonly Mounted[];
  readonly services: ReadonlyMap<string, readonly Listed[]>;
  /** `env`, `files` and `vars`, as far as the options have them. */
  readonly local: Readonly<Record<string, Readonly<Record<string, string>> | undefined>>;
}

/** The keys are sorted, so that equal states give equal files on all machines. */
export function* variablesOf(snapshot: Snapshot): Slices<Dictionary> {
  const budget = new SliceBudget();
  const isDue = (): boolean => {
    budget.spend(ITEM_NANOSECONDS);
    return budget.isSpent();
  };
  const [keys, services, renamed] = [dictionary(), dictionary(), new Map<string, Pair>()];
  for (const { prefix, folder, pairs } of snapshot.keys) {
    const prefixBytes = Buffer.byteLength(prefix);
    for (const pair of pairs) {
      const name = folder + pair.name.slice(prefix.length);
      renamed.set(name, { key: folder + pair.key.slice(prefixBytes), name, value: pair.value });
      if (isDue()) yield;
    }
  }
  const sorted = yield* sortInSlices([...renamed.values()], (a, b) => (a.key < b.key ? -1 : 1));
  for (const { name, value } of sorted) {
    add(keys, name, value);
    if (isDue()) yield;
  }
  for (const [name, instances] of snapshot.services) {
    const list: object[] = [];
    add(services, name, list);
    for (const instance of instances) {
      list.push(variableOf(instance));
      if (isDue()) yield;
    }
  }
  const variables = dictionary(Object.entries({ keys, services }));
  for (const [name, texts] of Object.entries(snapshot.local)) {
    if (texts !== undefined) add(variables, name, dictionary(Object.entries(texts)));
  }
  return variables;
}

function variableOf({ address, tags, metadata }: Listed): object {
  const { host, port } = hostPortOf(address)!;
  const isIp = isIP(host) !== 0;
  return { address, host, port, is_ip: isIp, tags, metadata: dictionary(Object.entries(metadata)) };
}

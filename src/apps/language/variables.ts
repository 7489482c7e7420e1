/** Builds the variables of a template: `keys`, `services`, `env`, `files` and `vars`. */
import { hostPortOf, type Instance } from "../../client/directory/index.ts";
import type { Selection, TextPair } from "../../client/recipes/index.ts";
import {
  isFileRecord,
  type Slices,
  sortInSlices,
  textToBytes,
  withoutLineEnd,
} from "../../common/base/index.ts";
import { allMetadata, type Dictionary, dictionary } from "./liquid/values.ts";

/** Texts by name. */
export type Texts = Readonly<Record<string, string>>;

/** What a template sees of an instance. */
export type Listed = Pick<Instance, "address" | "tags" | "metadata">;

/** The keys of one prefix, in any order. A template sees `folder` in place of the prefix. */
export interface Mounted extends Selection {
  readonly folder: string;
  readonly pairs: readonly TextPair[];
}

/** The state that one file is made from. */
export interface Snapshot {
  /** All from one revision. If two keys get the same name, the one of the later prefix wins. */
  readonly keys: readonly Mounted[];
  /** The value of the source key, at the same revision, if the template comes from a key. */
  readonly source?: string | undefined;
  readonly services: ReadonlyMap<string, readonly Listed[]>;
  /** `env`, `files` and `vars`, as far as the options have them. */
  readonly local: Readonly<Record<string, Texts | undefined>>;
}

/**
 * Builds a template's variables, as a generator for `runInSlices` to drive. The keys are sorted, so
 * that equal states give equal files on all machines.
 */
export function* variablesOf(snapshot: Snapshot): Slices<Dictionary> {
  const [keys, services, all] = [dictionary(), dictionary(), [] as TextPair[]];
  for (const { prefix, folder, pairs } of snapshot.keys) {
    const prefixBytes = textToBytes(prefix).length;
    yield* each(pairs, (pair) => {
      if (isFileRecord(pair.name)) return;
      const name = folder + pair.name.slice(prefix.length);
      all.push({ key: folder + pair.key.slice(prefixBytes), name, value: pair.value });
    });
  }
  // The sort is stable, so of two equal keys the one of the later prefix is added last.
  const sorted = yield* sortInSlices(all, (a, b) => (a.key < b.key ? -1 : Number(a.key > b.key)));
  yield* each(sorted, ({ name, value }) => (keys[name] = withoutLineEnd(value)));
  for (const [name, instances] of snapshot.services) {
    const list: object[] = (services[name] = []);
    yield* each(instances, (instance) => list.push(variableOf(instance)));
  }
  const variables = dictionary(Object.entries({ keys, services }));
  for (const [name, texts] of Object.entries(snapshot.local)) {
    if (texts !== undefined) variables[name] = dictionary(Object.entries(texts));
  }
  return variables;
}

/**
 * Calls `work` for each item, and yields once in 32 items. That keeps slices short, whereas a yield
 * for each item would cost more than the work.
 */
function* each<T>(items: readonly T[], work: (item: T) => unknown): Slices<void> {
  for (let i = 0; i < items.length; i++) {
    work(items[i]!);
    if (i % 32 === 0) yield;
  }
}

function variableOf({ address, tags, metadata }: Listed): object {
  const { host, port } = hostPortOf(address)!;
  // `hostPortOf` takes no name whose last label is a number.
  const isIp = address.startsWith("[") || /^[\d.]+$/.test(host);
  const map = dictionary(Object.entries(metadata));
  allMetadata.add(map);
  return { address, host, port, is_ip: isIp, tags, metadata: map };
}

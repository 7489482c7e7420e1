import { bytesToKey, compareBytes, copyBytes } from "../../../common/base/index.ts";
import { isOpenEnd } from "../../../wire/proto/index.ts";
import { IntervalTree } from "./interval-tree.ts";
import type { Backlog } from "./backlog.ts";
import type { Watcher } from "./watcher.ts";

/** The keys that a watcher watches. */
export type WatchRange =
  /** `key` is a `bytesToKey` string, which the index shares. A buffer takes far more memory. */
  | { readonly kind: "key"; readonly key: string }
  /** The keys in `[from, to)`; without `to`, all keys from `from` on. */
  | { readonly kind: "span"; readonly from: Uint8Array; readonly to: Uint8Array | undefined };

/**
 * The range of a request, in copied bytes; undefined when it holds no key. An empty `rangeEnd`
 * means one key; a `rangeEnd` of one zero byte means all keys from `key` on.
 */
export function watchRange(key: Uint8Array, rangeEnd: Uint8Array): WatchRange | undefined {
  if (rangeEnd.length === 0) return { kind: "key", key: bytesToKey(key) };
  const from = copyBytes(key);
  if (isOpenEnd(rangeEnd)) return { kind: "span", from, to: undefined };
  if (compareBytes(from, rangeEnd) >= 0) return undefined;
  return { kind: "span", from, to: copyBytes(rangeEnd) };
}

/** All watchers of one range. They get the same events. */
export class WatcherGroup {
  readonly range: WatchRange;
  readonly watchers = new Set<Watcher>();
  /** Watchers that want the pair before each change. */
  wantingPrevious = 0;
  /**
   * The backlog that is being sent to one watcher after the other, and the one that gathers
   * meanwhile.
   */
  sending: Backlog | undefined;
  gathering: Backlog | undefined;

  constructor(range: WatchRange) {
    this.range = range;
  }

  /** The first revision that some watchers of the group were not sent yet. */
  get unsentFrom(): number | undefined {
    return (this.sending ?? this.gathering)?.first;
  }
}

/**
 * Finds the watchers of a key: watchers of single keys by a hash map, others by an interval tree.
 */
export class WatcherIndex {
  readonly #keys = new Map<string, WatcherGroup>();
  readonly #spans = new IntervalTree<WatcherGroup>();
  readonly #found: WatcherGroup[] = [];
  readonly #collect = (group: WatcherGroup) => this.#found.push(group);
  #size = 0;

  /** Number of watchers. */
  get size(): number {
    return this.#size;
  }

  /** Adds a watcher that is not in the index. Returns its group. */
  add(watcher: Watcher): WatcherGroup {
    let group = this.#find(watcher.range);
    if (group === undefined) {
      group = new WatcherGroup(watcher.range);
      this.#insert(group);
    }
    group.watchers.add(watcher);
    if (watcher.wantsPrevious) group.wantingPrevious++;
    this.#size++;
    return group;
  }

  /** Removes a watcher that is in the index. */
  remove(watcher: Watcher): void {
    const group = this.#find(watcher.range)!;
    group.watchers.delete(watcher);
    if (watcher.wantsPrevious) group.wantingPrevious--;
    this.#size--;
    if (group.watchers.size === 0) this.#drop(group.range);
  }

  /** The groups that watch `key`. The next call reuses the array. */
  match(key: Uint8Array): readonly WatcherGroup[] {
    const found = this.#found;
    found.length = 0;
    if (this.#keys.size > 0) {
      const group = this.#keys.get(bytesToKey(key));
      if (group !== undefined) found.push(group);
    }
    this.#spans.stab(key, this.#collect);
    return found;
  }

  /** A copied list of all groups. */
  groups(): WatcherGroup[] {
    return [...this.#keys.values(), ...this.#spans.values()];
  }

  /** The group of a watcher that is in the index. */
  groupOf(watcher: Watcher): WatcherGroup {
    return this.#find(watcher.range)!;
  }

  #find(range: WatchRange): WatcherGroup | undefined {
    return range.kind === "key"
      ? this.#keys.get(range.key)
      : this.#spans.find(range.from, range.to);
  }

  #insert(group: WatcherGroup): void {
    const { range } = group;
    if (range.kind === "key") this.#keys.set(range.key, group);
    else this.#spans.insert(range.from, range.to, group);
  }

  #drop(range: WatchRange): void {
    if (range.kind === "key") this.#keys.delete(range.key);
    else this.#spans.remove(range.from, range.to);
  }
}

import { bytesToKey, equalBytes } from "../../common/base/index.ts";
import { api, type KeyRange } from "../../wire/proto/index.ts";
import { RangeFollower } from "../recipes/index.ts";
import type { LiveCopy } from "./api/copies.ts";
import { CompactedError } from "./api/errors.ts";
import type { CallOptions, Entry } from "./api/keys.ts";
import type { WatchEvent } from "./api/watch.ts";
import { checkOptions } from "./arguments.ts";
import type { Core, Lifetime } from "./core.ts";
import { entryOf } from "./entry.ts";
import { notify, throwIfAborted, warn } from "./failures.ts";
import { PagedRange, read } from "./range.ts";

const NOTHING_YET = { revision: -1, size: 0 };
const NEWEST = { sortTarget: api.SORT_TARGET.MOD, sortOrder: api.SORT_ORDER.DESCEND, limit: 1 };

interface MirrorOptions extends CallOptions {
  readonly onError?: ((error: Error) => void) | undefined;
}

/** The entries of a followed range of keys: the base of caches, configurations and services. */
export abstract class Mirror implements LiveCopy {
  protected readonly life: Lifetime;
  readonly #core: Core;
  readonly #keys: KeyRange;
  readonly #options: MirrorOptions;
  readonly #waiters = new Set<() => void>();
  #entries = new Map<string, Entry>();
  #follower: RangeFollower | undefined;
  /**
   * The revision and the number of keys after the last finished `apply`. Undefined while the copy
   * is stale.
   */
  #applied: { readonly revision: number; readonly size: number } | undefined;

  constructor(core: Core, keys: KeyRange, options: MirrorOptions, cleanUp?: () => Promise<void>) {
    this.#core = core;
    this.#keys = keys;
    this.#options = options;
    this.life = core.lifetime(options.signal, cleanUp);
    this.life.signal.addEventListener("abort", () => this.#wake());
  }

  get isStale(): boolean {
    return this.#applied === undefined || this.life.signal.aborted;
  }

  async sync(options: CallOptions = {}): Promise<void> {
    checkOptions(options);
    const before = this.#applied;
    const { header, kvs, count } = await read(this.#core, { ...this.#keys, ...NEWEST }, options);
    if (before !== undefined && before === this.#applied && header.revision < before.revision) {
      // The cluster was restored, and a proxy or a silent connection has kept the stream open.
      this.#applied = undefined;
      this.#follower?.restart();
    }
    const lastPut = kvs[0]?.modRevision ?? 0;
    await this.until(() => {
      if (this.#applied === undefined) return false;
      const { revision, size } = this.#applied;
      // Once the copy has reached the last put, it has every key that exists. Any further keys are
      // ones whose deletes it has not seen yet, so an equal count means that it is up to date.
      return revision >= header.revision || (revision >= lastPut && size === count);
    }, options);
  }

  close(): Promise<void> {
    return this.life.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Resolves when the first list is applied. If that fails, the mirror is closed. */
  async start(): Promise<this> {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    let onError: (error: Error) => void = reject;
    void this.follow(this.#options.timeoutMs, (error) => onError(error));
    this.until(() => !this.isStale, { timeoutMs: Infinity }).then(resolve, reject);
    try {
      await promise;
    } catch (error) {
      await this.close();
      throw error;
    }
    onError = (error) => this.report(error);
    return this;
  }

  /**
   * Applies the changes up to a revision, in order. After the keys were read again, `changes` are
   * the differences from the old entries. These all carry the revision of that read, and may be
   * none.
   */
  protected abstract apply(changes: readonly WatchEvent[], revision: number): void | Promise<void>;

  /** Keyed by `bytesToKey` of their keys, because different binary keys may have the same text. */
  protected get entries(): ReadonlyMap<string, Entry> {
    return this.#entries;
  }

  /** Runs until the mirror is closed. `timeoutMs` limits each read. */
  protected follow(timeoutMs: number | undefined, onError: (error: Error) => void): Promise<void> {
    const limits = { signal: this.life.signal, timeoutMs };
    this.#follower = new RangeFollower(this.#core.rpc, this.#keys, {
      signal: limits.signal,
      limits: () => this.#core.contextOf(limits),
      list: () => this.#list(limits),
      apply: async (events) => {
        if (this.isStale) return;
        const changes = events.map((event) => this.#enter(event));
        await this.#publish(changes, changes.at(-1)!.revision);
      },
      onStale: () => (this.#applied = undefined),
      onError: (error) => {
        const failure = this.#core.failure(error) as Error;
        if (!(failure instanceof CompactedError)) onError(failure);
      },
    });
    return this.#follower.run();
  }

  /** Waits for a condition, which is checked after each `apply`. */
  protected async until(holds: () => boolean, options: CallOptions): Promise<void> {
    if (holds()) return;
    const { signal } = this.life;
    throwIfAborted(signal);
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const check = (): void => {
      if (holds()) resolve();
      else if (signal.aborted) reject(signal.reason);
    };
    this.#waiters.add(check);
    await this.#core.wait(promise, options).finally(() => this.#waiters.delete(check));
  }

  protected report(error: Error): void {
    notify(this.#options.onError ?? warn, error);
  }

  /** Replaces the entries, and returns their revision. */
  async #list(limits: CallOptions): Promise<number> {
    const range = new PagedRange(this.#core, this.#keys, limits);
    const entries = new Map<string, Entry>();
    const changes: WatchEvent[] = [];
    for await (const entry of range) {
      const id = bytesToKey(entry.keyBytes);
      const previous = this.#entries.get(id);
      entries.set(id, entry);
      if (!isSame(entry, previous)) changes.push(changeOf("put", entry, previous, range.revision));
    }
    for (const [id, previous] of this.#entries) {
      if (!entries.has(id)) changes.push(changeOf("delete", previous, previous, range.revision));
    }
    throwIfAborted(this.life.signal);
    this.#entries = entries;
    await this.#publish(changes, range.revision);
    return range.revision;
  }

  #enter({ type, kv }: api.Event): WatchEvent {
    const [id, entry] = [bytesToKey(kv.key), entryOf(kv)];
    const previous = this.#entries.get(id);
    const isDelete = type === api.EVENT_TYPE.DELETE;
    if (isDelete) this.#entries.delete(id);
    else this.#entries.set(id, entry);
    return changeOf(isDelete ? "delete" : "put", entry, previous, entry.modRevision);
  }

  async #publish(changes: readonly WatchEvent[], revision: number): Promise<void> {
    // Listeners run before the `await` below returns. They must not see `isStale` just after the
    // keys were read.
    this.#applied ??= NOTHING_YET;
    await this.apply(changes, revision);
    this.#applied &&= { revision, size: this.#entries.size };
    this.#wake();
  }

  #wake(): void {
    for (const check of this.#waiters) check();
  }
}

function changeOf(
  type: WatchEvent["type"],
  entry: Entry,
  previous: Entry | undefined,
  revision: number,
): WatchEvent {
  const common = { key: entry.key, keyBytes: entry.keyBytes, revision, previous };
  return type === "put" ? { type, entry, ...common } : { type, entry: undefined, ...common };
}

/** Also compares lease and value, because a restored cluster reuses revisions for other writes. */
function isSame(a: Entry, b: Entry | undefined): boolean {
  return a.modRevision === b?.modRevision && a.lease === b.lease && equalBytes(a.bytes, b.bytes);
}

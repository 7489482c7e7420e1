import { isDeepStrictEqual } from "node:util";
import { bytesToAnyText } from "../../common/base/index.ts";
import { eachInSlices } from "../../common/timers/index.ts";
import { api } from "../../wire/proto/index.ts";
import { type CallContext, type Client, Deadline, kv, pagesOf } from "../core/index.ts";
import { RangeFollower } from "../recipes/index.ts";
import { CatalogFile } from "./catalog-file.ts";
import { GracePeriod } from "./grace.ts";
import type { Instance } from "./instance.ts";
import { RepeatedFailures } from "./repeated-failures.ts";
import { DIRECTORY } from "./layout.ts";
import { type Listing, NOTHING, Table } from "./table.ts";

const PAGE_SIZE = 500;
/** Time for one read. */
const READ_MS = 5_000;
/** An ordinary election, or the restart of one member, is over sooner. */
const OUTAGE_MS = 2_500;

/**
 * One watched copy of the whole directory. It shows the state of one revision, and for some seconds
 * after an outage also the instances whose owners may still return.
 */
export interface CatalogView {
  /** False until the first read, or the cache file, is in. */
  readonly isReady: boolean;
  /** True while the copy does not follow the cluster. The last state stays. */
  readonly isStale: boolean;
  readonly revision: number;
  /** The services that have an instance, in any health, in no order. */
  names(): Iterable<string>;
  /** All instances, by address. A change replaces the array. */
  instances(service: string): readonly Instance[];
  /** The same for the passing ones. */
  healthy(service: string): readonly Instance[];
  /**
   * Calls `onChange` with the services that have changed, and with none if only `isReady` or
   * `isStale` has. Returns the function that ends the calls.
   */
  subscribe(onChange: (services: ReadonlySet<string>) => void): () => void;
}

export interface CatalogOptions {
  /** Keeps the last state, for a start while the cluster is away. */
  readonly cacheFile?: string | undefined;
  /**
   * Gets `BrokenRecord`, failures of the cache file, and `StatusError` of the cluster. A failure
   * that lasts is reported once, and the catalog goes on trying.
   */
  readonly onError: (error: Error) => void;
}

/** Lists the directory once for each connection, and otherwise only watches it. */
export class Catalog implements CatalogView {
  isReady = false;
  revision = 0;
  /** When the copy ceased to follow the cluster, as `Date.now()`. Undefined while it follows. */
  staleSince: number | undefined = Date.now();
  /** Resolves when the cache file is in, or there is none to use. */
  readonly cacheLoaded: Promise<void>;
  readonly #client: Client;
  readonly #table: Table;
  readonly #file: CatalogFile | undefined;
  readonly #listings = new Map<string, Listing>();
  readonly #subscribers = new Set<(services: ReadonlySet<string>) => void>();
  readonly #closing = new AbortController();
  readonly #running: Promise<void>;
  readonly #failures = new RepeatedFailures();
  /** When the present absence of the cluster begins to count as an outage. */
  #outageAt = Deadline.in(OUTAGE_MS);
  #grace: GracePeriod | undefined;
  #lastChange: Promise<unknown> = Promise.resolve();

  /** Begins to follow the cluster, until `close`. */
  constructor(client: Client, { cacheFile, onError }: CatalogOptions) {
    this.#client = client;
    this.#table = new Table(onError);
    this.#file = cacheFile === undefined ? undefined : new CatalogFile(cacheFile, this, onError);
    this.cacheLoaded = this.#loadCache();
    this.#running = this.cacheLoaded.then(() => this.#followerOf(onError).run());
  }

  get isStale(): boolean {
    return this.staleSince !== undefined;
  }

  names(): Iterable<string> {
    return this.#listings.keys();
  }

  instances(service: string): readonly Instance[] {
    return (this.#listings.get(service) ?? NOTHING).instances;
  }

  healthy(service: string): readonly Instance[] {
    return (this.#listings.get(service) ?? NOTHING).healthy;
  }

  subscribe(onChange: (services: ReadonlySet<string>) => void): () => void {
    this.#subscribers.add(onChange);
    return () => void this.#subscribers.delete(onChange);
  }

  /** Resolves when the cache file has the last state. The client stays open. */
  async close(): Promise<void> {
    this.#subscribers.clear();
    // The next start counts the age of its state from this save.
    if (!this.isStale) this.#file?.saveSoon();
    this.#closing.abort();
    await this.#running;
    await this.#lastChange;
    await this.#file?.close();
  }

  async #loadCache(): Promise<void> {
    const cached = await this.#file?.load();
    if (cached === undefined) return;
    await eachInSlices(cached.pairs, (pair) => this.#table.put(pair));
    await this.#publish({ revision: cached.revision, staleSince: cached.savedAt });
  }

  #followerOf(onError: (error: Error) => void): RangeFollower {
    return new RangeFollower(this.#client, DIRECTORY, {
      signal: this.#closing.signal,
      limits: () => this.#limits(),
      list: () => this.#inOrder(() => this.#list()),
      apply: (events) => this.#inOrder(() => this.#apply(events)),
      onStale: () => {
        if (this.isStale) return;
        this.staleSince = Date.now();
        this.#outageAt = Deadline.in(OUTAGE_MS);
        this.#notify(new Set());
      },
      onError: (error) => {
        if (this.#failures.isNew(error)) onError(error);
      },
    });
  }

  #limits(): CallContext {
    return { signal: this.#closing.signal, deadline: Deadline.in(READ_MS), requireLeader: true };
  }

  /** What changes the table. */
  get #editor(): GracePeriod | Table {
    return this.#grace ?? this.#table;
  }

  /** Runs a change of the table after those before it, so that none is published in part. */
  #inOrder<T>(change: () => Promise<T>): Promise<T> {
    const result = this.#lastChange.then(change);
    this.#lastChange = result.catch(() => {});
    return result;
  }

  /** Drops the records that are still missing. If the copy is stale by then, the next list does. */
  async #endLater(grace: GracePeriod): Promise<void> {
    const { signal } = this.#closing;
    await grace.awaitOwners(signal);
    await this.#inOrder(async () => {
      if (this.#grace !== grace || signal.aborted) return;
      this.#grace = undefined;
      if (this.isStale) return;
      await eachInSlices(grace.missing, (key) => this.#table.delete(key));
      await this.#publish();
    });
  }

  /** A list that fails leaves the table half changed. Nothing is published before the next list. */
  async #list(): Promise<number> {
    const grace = this.isReady && this.#outageAt.expired ? new GracePeriod(this.#table) : undefined;
    this.#grace = grace ?? this.#grace;
    let revision = 0;
    const pages = pagesOf(DIRECTORY, { pageSize: PAGE_SIZE }, async (rest) => {
      const page = await this.#client.call(kv.range, { ...rest, revision }, this.#limits());
      revision ||= page.header!.revision;
      return page;
    });
    const gone = new Set<string>();
    await eachInSlices(this.#table.keys(), (key) => gone.add(key));
    for await (const pairs of pages)
      await eachInSlices(pairs, (pair) => gone.delete(this.#editor.put(pair)));
    await eachInSlices(gone, (key) => this.#editor.delete(key));
    this.#failures.end();
    await this.#publish({ revision, staleSince: undefined });
    if (grace !== undefined) void this.#endLater(grace);
    return revision;
  }

  async #apply(events: readonly api.Event[]): Promise<void> {
    await eachInSlices(events, ({ type, kv: pair }) => {
      if (type === api.EVENT_TYPE.DELETE) this.#editor.delete(bytesToAnyText(pair!.key));
      else this.#editor.put(pair!);
    });
    await this.#publish({ revision: events.at(-1)!.kv!.modRevision, staleSince: undefined });
  }

  /** Prepares the new listings in slices, and shows them all at once, with a new `state`. */
  async #publish(state?: Pick<Catalog, "revision" | "staleSince">): Promise<void> {
    const fresh = new Map<string, Listing>();
    await eachInSlices(this.#table.changed, (service) => {
      const [old, now] = [this.#listings.get(service) ?? NOTHING, this.#table.listing(service)];
      if (isDeepStrictEqual(old.instances, now.instances)) return;
      const isSameHealthy = isDeepStrictEqual(old.healthy, now.healthy);
      fresh.set(service, isSameHealthy ? { ...now, healthy: old.healthy } : now);
    });
    this.#table.changed.clear();
    for (const [service, listing] of fresh) {
      if (listing.instances.length === 0) this.#listings.delete(service);
      else this.#listings.set(service, listing);
    }
    const wasStale = this.isStale;
    const { revision, staleSince } = state ?? this;
    [this.isReady, this.revision, this.staleSince] = [true, revision, staleSince];
    if (fresh.size === 0 && !wasStale) return;
    if (!this.isStale) this.#file?.saveSoon();
    this.#notify(new Set(fresh.keys()));
  }

  /** A subscriber that throws is an uncaught exception, as with any listener. */
  #notify(services: ReadonlySet<string>): void {
    for (const onChange of this.#subscribers) queueMicrotask(() => onChange(services));
  }
}

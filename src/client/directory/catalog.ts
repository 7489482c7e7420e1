import { isDeepStrictEqual } from "node:util";
import { bytesToAnyText } from "../../common/base/index.ts";
import { sleep } from "../../common/timers/index.ts";
import { api } from "../../wire/proto/index.ts";
import { type CallContext, type Client, Deadline, kv, pagesOf } from "../core/index.ts";
import { RangeFollower } from "../recipes/index.ts";
import { CatalogFile } from "./catalog-file.ts";
import type { Instance } from "./instance.ts";
import { LastingFailures } from "./lasting.ts";
import { DIRECTORY } from "./layout.ts";
import { type Listing, NOTHING, Table } from "./table.ts";

const PAGE_SIZE = 500;
/** Time for one read. */
const READ_MS = 5_000;
/** An ordinary election, or the restart of one member, is over sooner. */
const OUTAGE_MS = 2_500;
/** Time for owners to connect after an outage. Each further second must bring more instances. */
const RETURN_MS = 3_000;
const RETURN_SECONDS_MAX = 30;
/** Other work runs after so many milliseconds of decoding. */
const SLICE_MS = 1;

/** One watched copy of the whole directory. It always shows the state of one revision. */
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
  readonly #failures = new LastingFailures();
  /** When the present absence of the cluster begins to count as an outage. */
  #outageAt = Deadline.in(OUTAGE_MS);

  /** Begins to follow the cluster, until `close`. */
  constructor(client: Client, { cacheFile, onError }: CatalogOptions) {
    this.#client = client;
    this.#table = new Table(onError);
    this.#file = cacheFile === undefined ? undefined : new CatalogFile(cacheFile, this, onError);
    this.cacheLoaded = this.#loadCache();
    this.#running = this.#run(onError);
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
    await this.#file?.close();
  }

  async #loadCache(): Promise<void> {
    const cached = await this.#file?.load();
    if (cached === undefined) return;
    await inTurns(cached.pairs, (pair) => this.#table.put(pair));
    await this.#publish(cached.revision, cached.savedAt);
  }

  async #run(onError: (error: Error) => void): Promise<void> {
    await this.cacheLoaded;
    const follower = new RangeFollower(this.#client, DIRECTORY, {
      signal: this.#closing.signal,
      limits: () => this.#limits(),
      list: () => this.#list(),
      apply: (events) => this.#apply(events),
      onStale: () => {
        if (this.isStale) return;
        this.staleSince = Date.now();
        this.#outageAt = Deadline.in(OUTAGE_MS);
        this.#notify(new Set());
      },
      onError: (error) => {
        if (this.#failures.isNews(error)) onError(error);
      },
    });
    await follower.run();
  }

  #limits(): CallContext {
    return { signal: this.#closing.signal, deadline: Deadline.in(READ_MS), requireLeader: true };
  }

  /**
   * A cluster that was frozen, restored, or cut off from all owners comes back without leases. The
   * last state is nearer to the truth than the empty directory of its first seconds.
   */
  async #awaitOwners(): Promise<void> {
    const { signal } = this.#closing;
    await sleep(RETURN_MS, signal);
    for (let left = RETURN_SECONDS_MAX, before = -1; left > 0; left--) {
      const request = { ...DIRECTORY, countOnly: true };
      const { count } = await this.#client.call(kv.range, request, this.#limits());
      if (count <= before) return;
      before = count;
      await sleep(1_000, signal);
    }
  }

  /** A list that fails leaves the table half changed. Nothing is published before the next list. */
  async #list(): Promise<number> {
    if (this.isReady && this.#outageAt.expired) await this.#awaitOwners();
    let revision = 0;
    const pages = pagesOf(DIRECTORY, { pageSize: PAGE_SIZE }, async (rest) => {
      const page = await this.#client.call(kv.range, { ...rest, revision }, this.#limits());
      revision ||= page.header!.revision;
      return page;
    });
    const gone = new Set<string>();
    await inTurns(this.#table.keys(), (key) => gone.add(key));
    for await (const pairs of pages)
      await inTurns(pairs, (pair) => gone.delete(this.#table.put(pair)));
    await inTurns(gone, (key) => this.#table.delete(key));
    this.#failures.end();
    await this.#publish(revision, undefined);
    return revision;
  }

  async #apply(events: readonly api.Event[]): Promise<void> {
    await inTurns(events, ({ type, kv: pair }) => {
      if (type === api.EVENT_TYPE.DELETE) this.#table.delete(bytesToAnyText(pair!.key));
      else this.#table.put(pair!);
    });
    await this.#publish(events.at(-1)!.kv!.modRevision, undefined);
  }

  /** Prepares the new listings in slices, and shows them all at once. */
  async #publish(revision: number, staleSince: number | undefined): Promise<void> {
    const fresh = new Map<string, Listing>();
    await inTurns(this.#table.changed, (service) => {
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

/** Lets other work run between slices of the loop. */
async function inTurns<T>(items: Iterable<T>, work: (item: T) => unknown): Promise<void> {
  let sliceEnd = performance.now() + SLICE_MS;
  for (const item of items) {
    work(item);
    if (performance.now() < sliceEnd) continue;
    await new Promise(setImmediate);
    sliceEnd = performance.now() + SLICE_MS;
  }
}

import { textToBytes } from "../../../common/base/index.ts";
import { api, type Init } from "../../../wire/proto/index.ts";
import { type Client, kv, pagesOf, prefixRange, StatusError } from "../../../client/core/index.ts";
import { WatchClient } from "../../../client/recipes/index.ts";

const PAGE_KEYS = 1000;
/** A key that is read only to learn the store's revision; any key would do. */
const ANY_KEY = textToBytes("foo");

type Operation = Init<api.RequestOp>;

/** Copies the keys of one cluster to another, and keeps the copy current. */
export class Mirror {
  /** The number of copied keys and changes. */
  total = 0;
  readonly #from: Client;
  readonly #to: Client;
  readonly #prefix: Uint8Array;
  readonly #rename: (key: Uint8Array) => Uint8Array;
  readonly #opsMax: number;

  constructor(options: {
    readonly from: Client;
    readonly to: Client;
    /** Only keys with this prefix are copied. An empty prefix selects all keys. */
    readonly prefix: Uint8Array;
    /** Returns the name of a key in the other cluster. */
    readonly rename: (key: Uint8Array) => Uint8Array;
    /** The most changes in one transaction. */
    readonly opsMax: number;
  }) {
    this.#from = options.from;
    this.#to = options.to;
    this.#prefix = options.prefix;
    this.#rename = options.rename;
    this.#opsMax = options.opsMax;
  }

  /** Copies all keys at the present revision, which is returned. Rejects with StatusError. */
  async copy(): Promise<number> {
    const key = this.#prefix.length === 0 ? ANY_KEY : this.#prefix;
    const { header } = await this.#read({ key });
    const revision = header.revision;
    const pages = pagesOf(prefixRange(this.#prefix), { pageSize: PAGE_KEYS }, (rest) =>
      this.#read({ ...rest, revision, sortOrder: api.SORT_ORDER.ASCEND }),
    );
    for await (const pairs of pages) await Promise.all(pairs.map((pair) => this.#copyPair(pair)));
    return revision;
  }

  /** Outlasts any outage of the source. The client pauses between the attempts of each call. */
  async #read(request: Init<api.RangeRequest>): Promise<api.RangeResponse> {
    for (;;) {
      try {
        return await this.#from.call(kv.range, request, { requireLeader: true });
      } catch (error) {
        if (!(error instanceof StatusError) || !error.isOutage || this.#from.isClosed) throw error;
      }
    }
  }

  async #copyPair({ key, value }: api.KeyValue): Promise<void> {
    await this.#to.call(kv.put, { key: this.#rename(key), value });
    this.total++;
  }

  /** Copies all changes after a revision, until the watch ends. Returns the reason of the end. */
  async follow(revision: number): Promise<string> {
    const watcher = new WatchClient(this.#from);
    try {
      const watch = watcher.watch({ ...prefixRange(this.#prefix), startRevision: revision + 1 });
      for await (const { events, error } of watch) {
        for (const operations of this.#transactions(events)) {
          await this.#to.call(kv.txn, { success: operations });
        }
        if (error !== undefined) return error;
      }
      return "<nil>";
    } finally {
      watcher.close();
    }
  }

  /** Makes one transaction for each revision, or several if the revision has too many changes. */
  *#transactions(events: readonly api.Event[]): Generator<Operation[], void> {
    let operations: Operation[] = [];
    let revision = 0;
    for (const { type, kv: pair } of events) {
      const { key, value, modRevision } = pair;
      const isNext = operations.length > 0 && modRevision > revision;
      if (isNext || operations.length === this.#opsMax) {
        yield operations;
        operations = [];
      }
      revision = modRevision;
      const renamed = this.#rename(key);
      operations.push(
        type === api.EVENT_TYPE.DELETE
          ? { requestDeleteRange: { key: renamed } }
          : { requestPut: { key: renamed, value } },
      );
      this.total++;
    }
    if (operations.length > 0) yield operations;
  }
}

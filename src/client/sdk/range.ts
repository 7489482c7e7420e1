import { concatBytes } from "../../common/base/index.ts";
import { api, fail, type Init, type KeyRange } from "../../wire/proto/index.ts";
import { kv, within } from "../core/index.ts";
import type { Entry, Range, RangeOptions, ReadOptions } from "./api/keys.ts";
import type { Core } from "./core.ts";
import { entryOf } from "./entry.ts";
import { leavable } from "./leavable.ts";

const PAGE_SIZE = 1_000;

export function read(
  core: Core,
  request: Init<api.RangeRequest>,
  options: ReadOptions,
): Promise<api.RangeResponse> {
  const { revision, serializable } = options;
  return core.call(kv.range, { revision, serializable, ...request }, options);
}

export const orderOf = ({ descending }: RangeOptions): Init<api.RangeRequest> =>
  descending ? { sortOrder: api.SORT_ORDER.DESCEND } : {};

export class PagedRange implements Range {
  revision = 0;
  readonly #core: Core;
  readonly #keys: KeyRange;
  readonly #options: RangeOptions;

  constructor(core: Core, keys: KeyRange, options: RangeOptions) {
    this.#core = core;
    this.#keys = keys;
    this.#options = options;
  }

  [Symbol.asyncIterator](): AsyncGenerator<Entry, void> {
    const leaving = new AbortController();
    return leavable(this.#entries(leaving.signal), () => leaving.abort());
  }

  async toArray(): Promise<Entry[]> {
    const entries: Entry[] = [];
    for await (const entry of this) entries.push(entry);
    return entries;
  }

  /** The signal ends the loop without an error. */
  async *#entries(signal: AbortSignal): AsyncGenerator<Entry, void> {
    const { keysOnly, descending, pageSize = PAGE_SIZE, limit = Infinity } = this.#options;
    let rest = { ...this.#keys, ...orderOf(this.#options), keysOnly };
    for (let left = limit; left > 0; left -= pageSize) {
      const reading = this.#page({ ...rest, limit: Math.min(pageSize, left) });
      const page = await within(reading, { signal }).catch((error): undefined => {
        if (!signal.aborted) throw error;
      });
      if (page === undefined) return;
      this.revision ||= this.#options.revision || page.header!.revision;
      for (const pair of page.kvs) yield entryOf(pair);
      if (!page.more) return;
      const last = page.kvs.at(-1)!.key;
      rest = descending
        ? { ...rest, rangeEnd: last }
        : { ...rest, key: concatBytes([last, Uint8Array.of(0)]) };
    }
  }

  async #page(request: Init<api.RangeRequest>): Promise<api.RangeResponse> {
    if (this.revision === 0) return read(this.#core, request, this.#options);
    const options = { ...this.#options, revision: this.revision };
    try {
      return await read(this.#core, request, options);
    } catch (error) {
      // This member lags behind the member of the first page. A linearizable read waits for it.
      if ((error as Error).message !== fail("futureRev").message) throw error;
      return read(this.#core, request, { ...options, serializable: false });
    }
  }
}

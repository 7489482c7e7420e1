import { concatBytes } from "../base/index.ts";
import { kv } from "../client/index.ts";
import { type api, fail, type Init } from "../proto/index.ts";
import type { Entry, Range, RangeOptions, ReadOptions } from "./api/keys.ts";
import type { KeyRange } from "./arguments.ts";
import type { Core } from "./core.ts";
import { entryOf } from "./entry.ts";

const PAGE_SIZE = 1_000;

export function read(
  core: Core,
  request: Init<api.RangeRequest>,
  options: ReadOptions,
): Promise<api.RangeResponse> {
  const { revision, serializable } = options;
  return core.call(kv.range, { revision, serializable, ...request }, options);
}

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

  async *[Symbol.asyncIterator](): AsyncGenerator<Entry, void> {
    const { keysOnly, pageSize = PAGE_SIZE, limit } = this.#options;
    let { key } = this.#keys;
    for (let left = limit ?? Infinity; left > 0; left -= pageSize) {
      const request = { ...this.#keys, key, keysOnly, limit: Math.min(pageSize, left) };
      const { header, kvs, more } = await this.#page(request);
      this.revision ||= this.#options.revision || header!.revision;
      for (const pair of kvs) yield entryOf(pair);
      if (!more) return;
      key = concatBytes([kvs.at(-1)!.key, Uint8Array.of(0)]);
    }
  }

  async toArray(): Promise<Entry[]> {
    const entries: Entry[] = [];
    for await (const entry of this) entries.push(entry);
    return entries;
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

import { bytesToKey } from "../../common/base/index.ts";
import type { KeySpace } from "./api/client.ts";
import type { LiveCopy } from "./api/copies.ts";
import type { Bytes, Entry, Keys } from "./api/keys.ts";
import type { WatchEvent } from "./api/watch.ts";
import { bytesOf, checkOptions, rangeOf } from "./arguments.ts";
import type { Core } from "./core.ts";
import { notify } from "./failures.ts";
import { libraryOfClient } from "./library.ts";
import { Mirror } from "./mirror.ts";
import { Space } from "./space.ts";

export interface CacheOptions {
  /**
   * Called after the cache has changed, but not for the first read. Changes that arrive together
   * come in one call. After an outage or a restore the keys are read again, and the changes are the
   * differences between the old and the new keys.
   */
  readonly onChange?: ((changes: readonly WatchEvent[], revision: number) => void) | undefined;
  /**
   * Called with failed reads, which are all retried. By default, each failure except an outage is a
   * process warning.
   */
  readonly onError?: ((error: Error) => void) | undefined;
  /** The timeout of each read. */
  readonly timeoutMs?: number | undefined;
  /** Closes the cache. */
  readonly signal?: AbortSignal | undefined;
}

/** All keys of a range at one revision, in memory. A loop gets them in no particular order. */
export interface LiveCache extends LiveCopy, Iterable<Entry> {
  /** The revision at which the keys had this state. A restore may lower it. */
  readonly revision: number;
  readonly size: number;
  /**
   * Looks a key up in memory, without a call to the cluster. Pass the whole key, with its prefix.
   */
  get(key: Bytes): Entry | undefined;
}

/**
 * Lists keys and follows their changes, through outages, compactions and restores. Resolves after
 * the first read, or rejects with the error of that read.
 */
export async function watchCache(
  client: KeySpace,
  keys: Keys,
  options: CacheOptions = {},
): Promise<LiveCache> {
  const maker = libraryOfClient(client);
  if (maker.watchCache !== watchCache) return maker.watchCache(client, keys, options);
  checkOptions(options, "onChange", "onError");
  return new Cache(Space.coreOf(client), keys, options).start();
}

class Cache extends Mirror implements LiveCache {
  revision = 0;
  readonly #onChange: CacheOptions["onChange"];

  constructor(core: Core, keys: Keys, options: CacheOptions) {
    super(core, rangeOf(keys), options);
    this.#onChange = options.onChange;
  }

  get size(): number {
    return this.entries.size;
  }

  get(key: Bytes): Entry | undefined {
    return this.entries.get(bytesToKey(bytesOf(key, "the key")));
  }

  /** Iterates over a copy, so that a loop with an `await` still sees one revision. */
  [Symbol.iterator](): Iterator<Entry> {
    return [...this.entries.values()].values();
  }

  protected apply(changes: readonly WatchEvent[], revision: number): void {
    if (this.revision > 0 && changes.length > 0) notify(this.#onChange, changes, revision);
    this.revision = revision;
  }
}

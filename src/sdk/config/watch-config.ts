import { isDeepStrictEqual } from "node:util";
import type { KeySpace } from "../api/client.ts";
import { UnavailableError, ValidationError } from "../api/errors.ts";
import type { CallOptions } from "../api/keys.ts";
import type { Schema } from "../api/schema.ts";
import { checkOptions } from "../arguments.ts";
import type { Core, Lifetime } from "../core.ts";
import { notify, warn } from "../failures.ts";
import { checkSchema, utf8Of, validate } from "../json.ts";
import { Mirror, type State } from "../mirror.ts";
import { Space } from "../space.ts";
import { CacheFile, type Snapshot } from "./cache-file.ts";
import { deepFreeze, jsonOrText, treeOf } from "./tree.ts";

/** A program that has a cached configuration waits this long for the cluster at its start. */
const START_WITH_CACHE_MS = 2_000;

export interface ConfigOptions<T> {
  /** Called after `value` has changed, but not for the first value. */
  readonly onChange?: ((value: T, revision: number) => void) | undefined;
  /** Called with each state that does not fit the schema. By default it is a process warning. */
  readonly onReject?: ((error: ValidationError, revision: number) => void) | undefined;
  /** Called with failures of reading and caching. By default all but outages are warnings. */
  readonly onError?: ((error: Error) => void) | undefined;
  /** Keeps the last good state, for a start while the cluster is away or its state is invalid. */
  readonly cacheFile?: string | undefined;
  /** By default a value is JSON if it parses, and text otherwise. `"text"` parses nothing. */
  readonly values?: "json" | "text" | undefined;
  /** Time to wait for the cluster at the start: the client's, or 2,000 with a usable cache. */
  readonly timeoutMs?: number | undefined;
  /** Closes the configuration. */
  readonly signal?: AbortSignal | undefined;
}

/** A configuration that follows the cluster. */
export interface LiveConfig<T> extends AsyncDisposable {
  /** The last valid state, frozen. A change replaces it whole. */
  readonly value: T;
  /** The revision of the cluster at which the keys had this state. */
  readonly revision: number;
  /** Whether `value` still comes from the cache file. */
  readonly isCached: boolean;
  /** Waits until the cluster's present state is taken or rejected, as after a write of your own. */
  sync(options?: CallOptions): Promise<void>;
  /** Stops following. `value` stays readable. */
  close(): Promise<void>;
}

/**
 * Follows the keys of a prefix as one object: with the prefix `app/`, the key `app/db/port` is
 * `value.db.port`. Resolves with the first valid state. Without a usable cache, it rejects with
 * `ValidationError` if the present state is invalid, and with the error of a failed read.
 */
export async function watchConfig<T>(
  client: KeySpace,
  prefix: string,
  schema: Schema<T>,
  options: ConfigOptions<NoInfer<T>> = {},
): Promise<LiveConfig<T>> {
  checkSchema(schema);
  checkOptions(options, "onChange", "onReject", "onError", "cacheFile", "values");
  const config = new Follower(Space.coreOf(client), prefix, schema, options);
  try {
    await config.start();
    return config;
  } catch (error) {
    await config.close();
    throw error;
  }
}

class Follower<T> implements LiveConfig<T> {
  value!: T;
  revision = 0;
  isCached = false;
  readonly #core: Core;
  readonly #mirror: Mirror;
  readonly #prefix: string;
  readonly #schema: Schema<T>;
  readonly #options: ConfigOptions<T>;
  readonly #cache: CacheFile | undefined;
  readonly #life: Lifetime;
  /** Settles with the first answer of the cluster. Undefined after the start. */
  #starting: PromiseWithResolvers<void> | undefined = Promise.withResolvers();
  #texts: Snapshot["texts"] | undefined;

  constructor(core: Core, prefix: string, schema: Schema<T>, options: ConfigOptions<T>) {
    const { cacheFile, signal, onError = warn } = options;
    this.#core = core;
    this.#prefix = prefix;
    this.#schema = schema;
    this.#options = options;
    if (cacheFile)
      this.#cache = new CacheFile(cacheFile, prefix, (error) => notify(onError, error));
    this.#life = core.lifetime(signal, async () => this.#cache?.saved);
    this.#mirror = new Mirror(core, prefix, this.#life.signal);
  }

  async start(): Promise<void> {
    const { timeoutMs, onError = warn } = this.#options;
    const cached = await this.#cache?.load();
    if (cached)
      await this.#adopt(cached, { isCached: true }).catch((error) => notify(onError, error));
    void this.#follow();
    // Without a cache the first read fails by itself, and its error names the cause.
    const limits = {
      signal: this.#life.signal,
      timeoutMs: this.isCached ? (timeoutMs ?? START_WITH_CACHE_MS) : Infinity,
    };
    try {
      await this.#core.wait(this.#starting!.promise, limits);
      await this.#cache?.saved;
    } catch (error) {
      const cacheHelps = error instanceof UnavailableError || error instanceof ValidationError;
      if (!this.isCached || !cacheHelps) throw error;
    }
    this.#starting = undefined;
  }

  sync(options?: CallOptions): Promise<void> {
    return this.#mirror.sync(options);
  }

  close(): Promise<void> {
    return this.#life.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #follow(): Promise<void> {
    const timeoutMs = this.isCached ? undefined : this.#options.timeoutMs;
    const onError = (error: Error): void => this.#report(error, 0);
    for await (const state of this.#mirror.states(timeoutMs, onError)) {
      try {
        await this.#adopt(snapshotOf(state, this.#prefix), { isCached: false });
        this.#starting?.resolve();
      } catch (error) {
        this.#report(error as Error, state.revision);
      }
    }
  }

  async #adopt(snapshot: Snapshot, { isCached }: { isCached: boolean }): Promise<void> {
    const { texts, revision } = snapshot;
    if (!isDeepStrictEqual(texts, this.#texts)) {
      const subject = `the ${isCached ? "cached " : ""}configuration ${this.#prefix}`;
      const tree = treeOf(subject, texts, this.#options.values === "text" ? String : jsonOrText);
      const value = await validate(subject, tree, this.#schema);
      if (this.#life.signal.aborted) return;
      this.value = deepFreeze(value);
      this.#texts = texts;
      if (!isCached) this.#cache?.save(snapshot);
      if (this.#starting === undefined) notify(this.#options.onChange, value, revision);
    }
    this.revision = revision;
    this.isCached = isCached;
  }

  #report(error: Error, revision: number): void {
    const { onReject = warn, onError = warn } = this.#options;
    this.#starting?.reject(error);
    if (this.#texts === undefined) return;
    if (error instanceof ValidationError) notify(onReject, error, revision);
    else notify(onError, error);
  }
}

/** A prefix that ends within a word takes whole names only: `shop/a`, but not `shopping/a`. */
function snapshotOf({ entries, revision }: State, prefix: string): Snapshot {
  const isWord = /[\p{L}\p{N}]$/u.test(prefix);
  const pairs = [...entries.values()]
    .filter(({ key }) => !isWord || `${key}/`.startsWith(`${prefix}/`))
    .map(({ key, bytes }) => [key.slice(prefix.length), utf8Of(key, bytes)]);
  return { revision, texts: Object.fromEntries(pairs) };
}

import { isUtf8 } from "node:buffer";
import {
  bytesToHex,
  isFileRecord,
  isProgressRecord,
  quoteText,
  withoutFolderMarkers,
} from "../../../common/base/index.ts";
import { CODE } from "../../../wire/proto/index.ts";
import type { KeySpace } from "../api/client.ts";
import type { LiveCopy } from "../api/copies.ts";
import { UnavailableError, ValidationError } from "../api/errors.ts";
import type { Schema } from "../api/schema.ts";
import type { WatchEvent } from "../api/watch.ts";
import { checkOptions, oneOf, rangeOf, wrong } from "../arguments.ts";
import type { Core } from "../core.ts";
import { notify, warn } from "../failures.ts";
import { checkSchema, validate } from "../json.ts";
import { libraryOfClient } from "../library.ts";
import { Mirror } from "../mirror.ts";
import { Space } from "../space.ts";
import { CacheFile } from "./cache-file.ts";
import { deepFreeze, type Leaf, leafOf, type Leaves, treeOf } from "./tree.ts";

/** A program that has a cached configuration waits this long for the cluster at its start. */
const START_WITH_CACHE_MS = 2_000;
/**
 * When several revisions arrive together, the state after each one is checked if the number of
 * revisions times the number of keys is at most this. Otherwise they are checked as one change.
 */
const KEY_CHECKS_MAX = 2_000;
/**
 * A value may be a whole document. For `KEY_CHECKS_MAX`, this many of its characters count as one
 * more key.
 */
const CHARACTERS_PER_KEY = 100;

export interface ConfigOptions<T> {
  /**
   * Called after `value` has changed, but not for the first value. Changes that arrive together may
   * come in one call.
   */
  readonly onChange?: ((value: T, revision: number) => void) | undefined;
  /**
   * Called with the error when the keys no longer fit the schema; `value` then keeps the last valid
   * state. By default the error is a process warning.
   */
  readonly onReject?: ((error: ValidationError, revision: number) => void) | undefined;
  /**
   * Called with failures of reading and caching, and when keys overlap. By default, each failure
   * except an outage is a process warning.
   */
  readonly onError?: ((error: Error) => void) | undefined;
  /**
   * The path of a file that keeps the last good state, for startup while the cluster is unreachable
   * or its state is invalid.
   */
  readonly cacheFile?: string | undefined;
  /**
   * How values are read. With `"json"`, the default, a value is parsed if it is JSON and the schema
   * accepts the result, and otherwise stays text. With `"text"`, all values stay text.
   */
  readonly values?: "json" | "text" | undefined;
  /**
   * Time to wait for the cluster at the start: by default the client's `timeoutMs`, or 2,000 with a
   * usable cache.
   */
  readonly timeoutMs?: number | undefined;
  /** Closes the configuration. */
  readonly signal?: AbortSignal | undefined;
}

/** A configuration that follows the cluster. */
export interface LiveConfig<T> extends LiveCopy {
  /** The last valid state, frozen. A change replaces it whole. */
  readonly value: T;
  /** The revision of the cluster at which the keys had this state. */
  readonly revision: number;
  /** Whether `value` still comes from the cache file. */
  readonly isCached: boolean;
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
  const maker = libraryOfClient(client);
  if (maker.watchConfig !== watchConfig) return maker.watchConfig(client, prefix, schema, options);
  checkSchema(schema);
  checkOptions(options, "onChange", "onReject", "onError", "cacheFile", "values");
  const { cacheFile, values } = options;
  if (typeof prefix !== "string") throw wrong("the prefix", "a string", prefix);
  if (cacheFile && typeof cacheFile !== "string") throw wrong("cacheFile", "a path", cacheFile);
  oneOf(values ?? "json", "values", ["json", "text"]);
  return new Follower(Space.coreOf(client), prefix, schema, options).start();
}

/** The changes of one revision, by name. A deleted key has no leaf. */
interface Step {
  readonly revision: number;
  readonly edits: readonly (readonly [name: string, leaf: Leaf | undefined])[];
}

class Follower<T> extends Mirror implements LiveConfig<T> {
  value!: T;
  revision = 0;
  isCached = false;
  readonly #core: Core;
  readonly #prefix: string;
  readonly #schema: Schema<T>;
  readonly #options: ConfigOptions<T>;
  readonly #cache: CacheFile | undefined;
  /** Settles with the first answer of the cluster. Undefined after the start. */
  #starting: PromiseWithResolvers<void> | undefined = Promise.withResolvers();
  /** The keys in the cluster, valid or not. */
  #stored: Leaves | undefined;
  /** The keys from which `value` was built. */
  #adopted: Leaves | undefined;
  /** While there are any, a deployment in parts has changed only some keys. */
  readonly #progressRecords = new Set<string>();
  /** The changes that are in no step yet: at most one for each key. */
  readonly #held = new Map<string, Leaf | undefined>();

  constructor(core: Core, prefix: string, schema: Schema<T>, options: ConfigOptions<T>) {
    super(core, rangeOf({ prefix }), options, async () => this.#cache?.saved);
    this.#core = core;
    this.#prefix = prefix;
    this.#schema = schema;
    this.#options = options;
    const owner = { namespace: bytesToHex(core.prefix), prefix };
    if (options.cacheFile)
      this.#cache = new CacheFile(options.cacheFile, owner, (error) => this.report(error));
  }

  override async start(): Promise<this> {
    const { timeoutMs } = this.#options;
    await this.#loadCache().catch((error) => this.report(error));
    void this.follow(this.isCached ? undefined : timeoutMs, (error) => this.#fail(error, 0));
    // Without a cache this wait needs no timeout: the first read has one, and its error names the
    // cause.
    const limits = {
      signal: this.life.signal,
      timeoutMs: this.isCached ? (timeoutMs ?? START_WITH_CACHE_MS) : Infinity,
    };
    try {
      await this.#core.wait(this.#starting!.promise, limits);
      await this.#cache?.saved;
    } catch (error) {
      const cacheHelps = error instanceof UnavailableError || error instanceof ValidationError;
      if (!this.isCached || !cacheHelps) {
        await this.close();
        throw error;
      }
    }
    this.#starting = undefined;
    return this;
  }

  protected async apply(changes: readonly WatchEvent[], revision: number): Promise<void> {
    const steps = this.#stepsOf(changes);
    if (steps.length === 0 && this.#progressRecords.size > 0) {
      const message = `a deployment in parts has changed only some keys of ${this.#prefix}`;
      this.#starting?.reject(new UnavailableError(message, CODE.unavailable, false));
    } else if (steps.length === 0) {
      if (this.#stored === undefined) await this.#advance([{ revision, edits: [] }]);
      else if (this.#stored === this.#adopted) this.revision = revision;
    } else if (isCostly(this.#stored, steps)) await this.#advance(steps);
    else for (const step of steps) await this.#advance([step]);
  }

  /**
   * Groups changes by revision. A prefix that ends in a letter or a digit matches whole names only:
   * `shop` matches `shop/a`, but not `shopping/a`. File records are left out. The parts of a
   * deployment form one step.
   */
  #stepsOf(changes: readonly WatchEvent[]): Step[] {
    const prefix = this.#prefix;
    const isWord = /[\p{L}\p{N}]$/u.test(prefix);
    const isOwn = (key: string): boolean => !isWord || `${key}/`.startsWith(`${prefix}/`);
    const own = changes.filter(({ key }) => isOwn(key));
    const steps: Step[] = [];
    for (const [revision, group] of Map.groupBy(own, (change) => change.revision)) {
      for (const change of group) this.#note(change);
      if (this.#progressRecords.size > 0 || this.#held.size === 0) continue;
      steps.push({ revision, edits: [...this.#held] });
      this.#held.clear();
    }
    return steps;
  }

  #note({ key, entry }: WatchEvent): void {
    if (isProgressRecord(key) && entry) this.#progressRecords.add(key);
    else this.#progressRecords.delete(key);
    if (isFileRecord(key)) return;
    const name = key.slice(this.#prefix.length);
    const text = entry && isUtf8(entry.bytes) ? entry.text : undefined;
    this.#held.set(name, entry && leafOf(name, text, this.#options.values));
  }

  /**
   * Checks the state after the last step. If it is invalid, a bisection finds the step that broke
   * it, so that the good changes before that step still take effect.
   */
  async #advance(steps: readonly Step[]): Promise<void> {
    const before = this.#stored;
    const { revision } = steps.at(-1)!;
    this.#stored = edited(before, steps);
    try {
      await this.#adopt(this.#stored, revision);
      this.#starting?.resolve();
    } catch (error) {
      for (let good = 0, bad = steps.length; bad - good > 1;) {
        const count = (good + bad) >>> 1;
        await this.#adopt(edited(before, steps.slice(0, count)), steps[count - 1]!.revision).then(
          () => (good = count),
          () => (bad = count),
        );
      }
      this.#fail(error as Error, revision);
    }
  }

  async #loadCache(): Promise<void> {
    const cached = await this.#cache?.load();
    if (cached === undefined) return;
    const leaves = new Map<string, Leaf>();
    for (const [name, text] of Object.entries(cached.texts))
      leaves.set(name, leafOf(name, text, this.#options.values));
    await this.#adopt(leaves, cached.revision, { isCached: true });
  }

  /**
   * Checks a state against the schema, and makes it the current `value`. The check is skipped if no
   * text has changed, and otherwise runs in a new turn of the event loop. Rejects with
   * `ValidationError`.
   */
  async #adopt(
    leaves: Leaves,
    revision: number,
    { isCached } = { isCached: false },
  ): Promise<void> {
    const isNew = !haveSameTexts(leaves, this.#adopted);
    if (isNew) {
      await new Promise(setImmediate);
      const subject = `the ${isCached ? "cached " : ""}configuration ${this.#prefix}`;
      const value = await this.#validate(subject, leaves);
      if (this.life.signal.aborted) return;
      this.value = deepFreeze(value);
      if (this.#starting === undefined) notify(this.#options.onChange, value, revision);
    }
    // The first state from the cluster is always saved, which also migrates an older file.
    if (!isCached && (isNew || this.isCached)) this.#cache?.save(leaves, revision);
    this.#adopted = leaves;
    this.revision = revision;
    this.isCached = isCached;
  }

  /** A key that looks like a folder marker may be a setting, so it is left out only if need be. */
  async #validate(subject: string, leaves: Leaves): Promise<T> {
    const unmarked = (): Leaves =>
      new Map(
        withoutFolderMarkers(
          [...leaves],
          ([name]) => this.#prefix + name,
          ([, { text }]) => text === "",
        ),
      );
    const whole = treeOf(subject, leaves);
    if (whole.overlaps.length === 0) {
      try {
        return await validate(subject, whole.tree, this.#schema);
      } catch (error) {
        if (unmarked().size === leaves.size) throw error;
      }
    }
    const { tree, overlaps } = treeOf(subject, unmarked());
    if (overlaps.length > 0) {
      const place = quoteText(overlaps[0]!);
      this.report(
        new Error(`${subject} has several keys for ${place}; the most specific one counts`),
      );
    }
    return validate(subject, tree, this.#schema);
  }

  #fail(error: Error, revision: number): void {
    if (this.life.signal.aborted) return;
    this.#starting?.reject(error);
    if (this.#adopted === undefined) return;
    if (error instanceof ValidationError) notify(this.#options.onReject ?? warn, error, revision);
    else this.report(error);
  }
}

/** Whether a check of the state after each step would be too much work. */
function isCostly(before: Leaves | undefined, steps: readonly Step[]): boolean {
  const written = steps.flatMap(({ edits }) => edits).filter(([, leaf]) => leaf !== undefined);
  let keys = 0;
  for (const leaf of edited(before, [{ edits: written }]).values())
    keys += 1 + Math.floor((leaf.text?.length ?? 0) / CHARACTERS_PER_KEY);
  return steps.length * keys > KEY_CHECKS_MAX;
}

function edited(before: Leaves | undefined, steps: readonly Pick<Step, "edits">[]): Leaves {
  const leaves = new Map(before);
  for (const [name, leaf] of steps.flatMap(({ edits }) => edits)) {
    if (leaf === undefined) leaves.delete(name);
    else leaves.set(name, leaf);
  }
  return leaves;
}

function haveSameTexts(a: Leaves, b: Leaves | undefined): boolean {
  return a.size === b?.size && [...b].every(([name, { text }]) => a.get(name)?.text === text);
}

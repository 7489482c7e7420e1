import { bytesToText } from "../../common/base/index.ts";
import type { api, Init } from "../../wire/proto/index.ts";
import { kv, lease, wasRejected } from "../core/index.ts";
import { oldestOf, queueOf } from "../recipes/index.ts";
import type { KeySpace } from "./api/client.ts";
import { QuordError } from "./api/errors.ts";
import type {
  Diff,
  DiffOptions,
  History,
  HistoryOptions,
  Moment,
  PreviewOptions,
  RollbackOptions,
  RollbackPreview,
  RollbackResult,
} from "./api/history.ts";
import type {
  Bytes,
  CallOptions,
  DeleteOptions,
  DeleteResult,
  Entry,
  KeepLease,
  Keys,
  Point,
  PutOptions,
  PutResult,
  Range,
  RangeOptions,
  ReadOptions,
  UpdateOptions,
  Updater,
} from "./api/keys.ts";
import type { Leadership, Lease, LeaseOptions, Lock, Session } from "./api/leases.ts";
import type { Schema } from "./api/schema.ts";
import type { Txn } from "./api/txn.ts";
import type { Watcher, WatchOptions } from "./api/watch.ts";
import {
  bytesOf,
  callback,
  checkElectionOptions,
  checkNoMore,
  checkOptions,
  jsonOf,
  leaseIdOf,
  putRequest,
  rangeOf,
  wholeNumber,
} from "./arguments.ts";
import type { Core } from "./core.ts";
import { deleteResult, firstEntry, putResult } from "./entry.ts";
import { PagedDiff, PagedHistory, revisionAt } from "./history/listings.ts";
import { previewRollback, rollback } from "./history/rollback.ts";
import { checkSchema, readJson } from "./json.ts";
import { KeptLease, timeToLive } from "./lease.ts";
import { LIBRARY, type Library, NO_CLIENT } from "./library.ts";
import { acquire, sessionOf } from "./lock.ts";
import { observe } from "./observe.ts";
import { PagedRange, read } from "./range.ts";
import { TxnBuilder } from "./txn.ts";
import { update } from "./update.ts";
import { ResumingWatcher } from "./watcher.ts";
import { withLockOf } from "./with-lock.ts";

const READ_OPTIONS = ["revision", "at", "serializable"] as const;
const PUT_OPTIONS = ["lease", "ttl", "keepLease", "previous"] as const;

/** The methods of a client and of its namespaces. `api/client.ts` describes them. */
export class Space implements KeySpace {
  readonly #core: Core;

  constructor(core: Core) {
    this.#core = core;
  }

  static coreOf(space: KeySpace): Core {
    if (space instanceof Space) return space.#core;
    throw new TypeError(NO_CLIENT);
  }

  get [LIBRARY](): Library {
    return this.#core.library;
  }

  async get(key: Bytes, options: ReadOptions = {}): Promise<Entry | undefined> {
    checkOptions(options, ...READ_OPTIONS);
    return firstEntry(await read(this.#core, { key: bytesOf(key, "the key") }, options));
  }

  async getJson<T>(key: Bytes, schema: Schema<T>, options?: ReadOptions): Promise<T | undefined> {
    if (schema !== undefined) checkSchema(schema);
    return (await this.get(key, options))?.json(schema);
  }

  range(keys: Keys, options: RangeOptions = {}): Range {
    checkOptions(options, ...READ_OPTIONS, "pageSize", "limit", "keysOnly", "descending");
    return new PagedRange(this.#core, rangeOf(keys), options);
  }

  async count(keys: Keys, options: ReadOptions = {}): Promise<number> {
    checkOptions(options, ...READ_OPTIONS);
    return (await read(this.#core, { ...rangeOf(keys), countOnly: true }, options)).count;
  }

  async put(key: Bytes, value: Bytes, options: PutOptions & KeepLease = {}): Promise<PutResult> {
    checkOptions(options, ...PUT_OPTIONS);
    const request = putRequest(key, value, options);
    const response = await (options.ttl === undefined
      ? this.#core.call(kv.put, request, options)
      : this.#putOnNewLease(request, wholeNumber(options.ttl, "ttl", 1), options));
    return putResult(response, response.header.revision);
  }

  async #putOnNewLease(
    request: Init<api.PutRequest>,
    TTL: number,
    options: CallOptions,
  ): Promise<api.PutResponse> {
    const { ID } = await this.#core.call(lease.grant, { TTL }, options);
    try {
      return await this.#core.call(kv.put, { ...request, lease: ID }, options);
    } catch (error) {
      // After other failures the put may be applied, and a revocation would delete the key.
      const isRefused = error instanceof QuordError && wasRejected(error);
      if (isRefused) await this.#core.call(lease.revoke, { ID }, options).catch(() => undefined);
      throw error;
    }
  }

  async putJson(
    key: Bytes,
    value: unknown,
    options: PutOptions & KeepLease & { readonly schema?: Schema } = {},
  ): Promise<PutResult> {
    checkOptions(options, ...PUT_OPTIONS, "schema");
    const { schema, ...rest } = options;
    const text = jsonOf(value, "the value");
    if (schema) await readJson(bytesToText(bytesOf(key, "the key")), text, schema);
    return this.put(key, text, rest);
  }

  async update(
    key: Bytes,
    change: Updater,
    options: UpdateOptions = {},
  ): Promise<Entry | undefined> {
    checkOptions(options, "lease");
    return update(this.#core, bytesOf(key, "the key"), callback(change, "the change"), options);
  }

  async delete(keys: Keys, options: DeleteOptions = {}): Promise<DeleteResult> {
    checkOptions(options, "previous");
    const request = { ...rangeOf(keys), prevKv: options.previous };
    const response = await this.#core.call(kv.deleteRange, request, options);
    return deleteResult(response, response.header.revision);
  }

  txn(extra?: unknown): Txn {
    checkNoMore(extra, "txn");
    return new TxnBuilder<[], []>(this.#core);
  }

  watch(keys: Keys, options: WatchOptions = {}): Watcher {
    return new ResumingWatcher(this.#core, rangeOf(keys), options);
  }

  history(keys: Keys, options: HistoryOptions = {}): History {
    checkOptions(options, "since", "until", "by", "limit", "previous", "keysOnly");
    return new PagedHistory(this.#core, rangeOf(keys), options);
  }

  diff(keys: Keys, options: DiffOptions): Diff {
    checkOptions(options, "from", "to", "keysOnly");
    return new PagedDiff(this.#core, rangeOf(keys), options);
  }

  async revisionAt(point: Point, options: CallOptions = {}): Promise<Moment> {
    checkOptions(options);
    return revisionAt(this.#core, point, options);
  }

  async previewRollback(keys: Keys, options: PreviewOptions): Promise<RollbackPreview> {
    checkOptions(options, "to");
    return previewRollback(this.#core, rangeOf(keys), options);
  }

  async rollback(keys: Keys, options: RollbackOptions): Promise<RollbackResult> {
    checkOptions(options, "to", "seen");
    return rollback(this.#core, rangeOf(keys), options);
  }

  lease(options: LeaseOptions = {}): Promise<Lease> {
    return KeptLease.grant(this.#core, options);
  }

  async timeToLive(
    of: Pick<Lease, "id"> | bigint,
    options?: CallOptions,
  ): Promise<number | undefined> {
    return timeToLive(this.#core, leaseIdOf(of), options);
  }

  async session(options: LeaseOptions = {}): Promise<Session> {
    return sessionOf(this.#core, await KeptLease.grant(this.#core, options));
  }

  lock(name: Bytes, options?: LeaseOptions): Promise<Lock> {
    return this.campaign(name, "", options);
  }

  readonly withLock = withLockOf<LeaseOptions>((name, options) => this.lock(name, options));

  tryLock(name: Bytes, options: LeaseOptions = {}): Promise<Lock | undefined> {
    return acquire(this.#core, { name, value: "", waits: false }, options);
  }

  async campaign(name: Bytes, value: Bytes, options: LeaseOptions = {}): Promise<Leadership> {
    return (await acquire(this.#core, { name, value, waits: true }, options))!;
  }

  async leader(name: Bytes, options: CallOptions = {}): Promise<Entry | undefined> {
    checkElectionOptions(options, "revision", "serializable");
    return firstEntry(
      await read(this.#core, oldestOf(queueOf(bytesOf(name, "the name"))), options),
    );
  }

  observe(name: Bytes, options: CallOptions = {}): AsyncIterable<Entry | undefined> {
    checkElectionOptions(options);
    return observe(this.#core, bytesOf(name, "the name"), options.signal);
  }

  namespace(prefix: Bytes, extra?: unknown): KeySpace {
    checkNoMore(extra, "namespace");
    return new Space(this.#core.namespace(bytesOf(prefix, "the prefix")));
  }
}

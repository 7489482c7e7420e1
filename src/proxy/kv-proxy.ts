import { bytesToKey } from "../base/index.ts";
import { type CallContext, type Client, kv, StatusError } from "../client/index.ts";
import {
  api,
  BYTES,
  CODE,
  decodeMessage,
  decodeRangeRequest,
  Reader,
  VARINT,
} from "../proto/index.ts";
import type { Leasing } from "./leasing.ts";
import type { Method } from "./methods.ts";
import { RangeCache } from "./range-cache.ts";
import { ALL_KEYS, spanOf, writtenBy } from "./spans.ts";

/** With ordering, a read asks each member so many times for a revision that is high enough. */
const ORDERING_ROUNDS = 5;
const NO_GREATER_REVISION =
  "etcdclient: no cluster members have a revision higher than the previously received revision";
/** A transaction that names more ranges empties the cache, which is cheaper than the search. */
const INVALIDATIONS_MAX = 128;

export interface KvOptions {
  /** No read returns a lower revision than an earlier response of this proxy. */
  readonly isOrdered: boolean;
  readonly leasing: Leasing | undefined;
}

/** Reads and writes of keys, as encoded messages. Rejects with `StatusError` or ProtoError. */
export class KvProxy {
  readonly cache = new RangeCache();
  hits = 0;
  misses = 0;
  readonly #client: Client;
  readonly #options: KvOptions;
  #highestRevision = 0;

  constructor(client: Client, options: KvOptions) {
    this.#client = client;
    this.#options = options;
  }

  async range(bytes: Uint8Array, context: CallContext): Promise<Uint8Array> {
    const request = decodeRangeRequest(new Reader(bytes));
    if (!request.serializable) {
      const leased = await this.#options.leasing?.read(request, context);
      const response = this.#isUsable(leased) ? leased : await this.#read(kv.range, bytes, context);
      // A serializable read that follows must not go back behind this one.
      if (this.cache.size > 0) this.cache.invalidate(spanOf(request));
      return response;
    }
    // No token contains a line break.
    const name = `${context.metadata?.["token"] ?? ""}\n${bytesToKey(bytes)}`;
    const floor = this.#highestRevision;
    const cached = this.cache.get(name);
    if (this.#isUsable(cached)) {
      this.hits++;
      return cached;
    }
    this.misses++;
    const store = this.cache.reserve(name, spanOf(request));
    const response = await this.#read(kv.range, bytes, context);
    if (revisionOf(response) >= floor) store(response);
    return response;
  }

  /** A put, a delete or a transaction. */
  async write(method: Method, bytes: Uint8Array, context: CallContext): Promise<Uint8Array> {
    const op = operationOf(method, bytes);
    const written = writtenBy(op);
    try {
      if (written.length === 0) return await this.#read(method, bytes, context);
      const guarded = this.#options.leasing?.write(op, context);
      const before = this.#highestRevision;
      const response = await (guarded ?? this.#client.forward(method, bytes, context));
      // Only a cluster that was restored answers a write with a lower revision than before.
      if (revisionOf(response) < before) this.#highestRevision = 0;
      return this.#seen(response);
    } finally {
      // A client whose comparison has failed reads the key again, and needs the new value.
      const stale = this.cache.size === 0 ? [] : [...written, ...(op.requestTxn?.compare ?? [])];
      const spans = stale.length > INVALIDATIONS_MAX ? [ALL_KEYS] : stale.map(spanOf);
      for (const span of spans) this.cache.invalidate(span);
    }
  }

  async #read(method: Method, bytes: Uint8Array, context: CallContext): Promise<Uint8Array> {
    const floor = this.#options.isOrdered ? this.#highestRevision : 0;
    for (let attempt = 1; ; attempt++) {
      const response = await this.#client.forward(method, bytes, context);
      if (floor === 0 || revisionOf(response) >= floor) return this.#seen(response);
      if (attempt > ORDERING_ROUNDS * this.#client.endpoints.length) {
        throw new StatusError(CODE.unknown, NO_GREATER_REVISION);
      }
    }
  }

  #isUsable(kept: Uint8Array | undefined): kept is Uint8Array {
    if (kept === undefined) return false;
    return !this.#options.isOrdered || revisionOf(kept) >= this.#highestRevision;
  }

  #seen(response: Uint8Array): Uint8Array {
    this.#highestRevision = Math.max(this.#highestRevision, revisionOf(response));
    return response;
  }
}

function operationOf({ path }: Method, bytes: Uint8Array): Partial<api.RequestOp> {
  if (path === kv.put.path) return { requestPut: decodeMessage(api.PutRequest, bytes) };
  if (path === kv.txn.path) return { requestTxn: decodeMessage(api.TxnRequest, bytes) };
  return { requestDeleteRange: decodeMessage(api.DeleteRangeRequest, bytes) };
}

/** `header.revision` of a response, without decoding the rest. Members write the header first. */
function revisionOf(response: Uint8Array): number {
  const fields = new Reader(response);
  if (!fields.next() || fields.tag !== 8 + BYTES) return 0;
  for (const header = fields.nested(); header.next(); header.skip()) {
    if (header.tag === 24 + VARINT) return header.int();
  }
  return 0;
}

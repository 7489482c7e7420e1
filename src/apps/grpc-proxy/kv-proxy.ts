import { bytesToKey } from "../../common/base/index.ts";
import { BYTES, CODE, decodeRangeRequest, Reader, VARINT } from "../../wire/proto/index.ts";
import { type CallContext, type Client, kv, StatusError } from "../../client/core/index.ts";
import { effectsOf, operationOf } from "./effects.ts";
import type { Leasing } from "./leasing.ts";
import type { Method } from "./methods.ts";
import { RangeCache } from "./range-cache.ts";
import { ALL_KEYS, spanOf } from "./spans.ts";

/** With `isOrdered`, a read is retried this many times per member to get a high enough revision. */
const ORDERING_ROUNDS = 5;
const NO_GREATER_REVISION =
  "etcdclient: no cluster members have a revision higher than the previously received revision";
/** A transaction with more ranges empties the whole cache, which is cheaper than searching it. */
const INVALIDATIONS_MAX = 128;

export interface KvOptions {
  /**
   * If true, no read returns a lower revision than an earlier response of this proxy, unless a
   * write has shown that the cluster was restored.
   */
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
      // A later serializable read must not return older data than this read.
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

  /**
   * Forwards a put, a delete, a transaction or a rollback. Afterwards, even after a failure, it
   * drops the cached ranges that the request may have made stale.
   */
  async write(method: Method, bytes: Uint8Array, context: CallContext): Promise<Uint8Array> {
    const { mayWrite, ranges } = effectsOf(method, bytes);
    try {
      if (!mayWrite) return await this.#read(method, bytes, context);
      const guarded = this.#options.leasing?.write(operationOf(method, bytes), context);
      const before = this.#highestRevision;
      const response = await (guarded ?? this.#client.forward(method, bytes, context));
      // Only a cluster that was restored answers a write with a lower revision than before.
      if (revisionOf(response) < before) this.#highestRevision = 0;
      return this.#seen(response);
    } finally {
      if (this.cache.size > 0) {
        const areFew = ranges !== undefined && ranges.length <= INVALIDATIONS_MAX;
        for (const span of areFew ? ranges.map(spanOf) : [ALL_KEYS]) this.cache.invalidate(span);
      }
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

/** `header.revision` of a response, without decoding the rest. Members write the header first. */
function revisionOf(response: Uint8Array): number {
  const fields = new Reader(response);
  if (!fields.next() || fields.tag !== 8 + BYTES) return 0;
  for (const header = fields.nested(); header.next(); header.skip()) {
    if (header.tag === 24 + VARINT) return header.int();
  }
  return 0;
}

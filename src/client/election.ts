import { api } from "../proto/index.ts";
import type { Client } from "./client.ts";
import { kv, prefixEnd } from "./kv.ts";
import { memberKey } from "./mutex.ts";
import type { Session } from "./session.ts";
import { oldestOf, waitForOlder } from "./waiting.ts";
import { Watch } from "./watch.ts";

const PUT = 0;
const DELETE = 1;

/**
 * Elects a leader among clients. Each candidate puts a key; the key that was created first leads.
 */
export class Election {
  /** The key of this candidate. */
  readonly key: Uint8Array;
  readonly #session: Session;
  readonly #prefix: Uint8Array;
  /** The revision at which this candidate's key was created; 0 before that. */
  #created = 0;

  constructor(session: Session, name: Uint8Array) {
    this.#session = session;
    this.#prefix = Buffer.concat([name, Buffer.from("/")]);
    this.key = memberKey(this.#prefix, session);
  }

  /**
   * Resolves when this candidate leads. Rejects with `StatusError`, also when the signal aborts.
   */
  async campaign(value: Uint8Array, signal: AbortSignal): Promise<void> {
    const { client, leaseId } = this.#session;
    const request = { key: this.key, value, lease: leaseId, prevKv: true };
    const { header, prevKv } = await client.call(kv.put, request);
    this.#created = prevKv?.createRevision ?? header?.revision ?? 0;
    try {
      await waitForOlder(client, this.#prefix, this.#created - 1, signal);
    } catch (error) {
      if (signal.aborted) await this.resign();
      throw error;
    }
  }

  /** Deletes this candidate's key, which ends its lead. */
  async resign(): Promise<void> {
    const { key } = this;
    const target = api.COMPARE_TARGET.CREATE;
    await this.#session.client.call(kv.txn, {
      compare: [{ key, target, createRevision: this.#created }],
      success: [{ requestDeleteRange: { key } }],
    });
  }

  /** Yields the leader's key at each new leader and each new value, until the signal aborts. */
  async *observe(signal: AbortSignal): AsyncGenerator<api.RangeResponse, void> {
    const { client } = this.#session;
    while (!signal.aborted) {
      const leader = await this.#leader(client, signal);
      if (leader === undefined) return;
      yield leader;
      const request = { key: leader.kvs[0]!.key, startRevision: leader.header!.revision + 1 };
      if (!(yield* follow(client, request, signal))) return;
    }
  }

  /** The present leader or, without one, the next. Undefined if the watch for the next one ends. */
  async #leader(client: Client, signal: AbortSignal): Promise<api.RangeResponse | undefined> {
    const answer = await client.call(kv.range, oldestOf(this.#prefix));
    const { header, kvs } = answer;
    if (kvs.length > 0) return single(header, kvs[0]!);
    const range = { key: this.#prefix, rangeEnd: prefixEnd(this.#prefix) };
    const request = { ...range, startRevision: header?.revision ?? 0 };
    for await (const { header, events } of new Watch(client, request, { signal })) {
      const pair = events.find(({ type }) => type === PUT)?.kv;
      if (pair !== undefined && header !== undefined) {
        return single({ ...header, revision: pair.modRevision }, pair);
      }
    }
    return undefined;
  }
}

/**
 * Yields new values of a leader until its key is deleted. Returns false if the watch ends before.
 */
async function* follow(
  client: Client,
  request: { readonly key: Uint8Array; readonly startRevision: number },
  signal: AbortSignal,
): AsyncGenerator<api.RangeResponse, boolean> {
  for await (const { header, events } of new Watch(client, request, { signal })) {
    for (const { type, kv: pair } of events) {
      if (type === DELETE) return true;
      if (pair !== undefined) yield single(header, pair);
    }
  }
  return false;
}

function single(header: api.ResponseHeader | undefined, pair: api.KeyValue): api.RangeResponse {
  return { header, kvs: [pair], more: false, count: 0 };
}

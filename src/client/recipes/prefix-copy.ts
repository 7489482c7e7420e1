import { bytesToAnyText, bytesToKey, textToBytes, SerialQueue } from "../../common/base/index.ts";
import { sleep } from "../../common/timers/index.ts";
import { api, type KeyRange } from "../../wire/proto/index.ts";
import { type CallContext, type Client, Deadline, kv, pagesOf, prefixEnd } from "../core/index.ts";
import { RangeFollower } from "./range-follower.ts";

const PAGE_SIZE = 500;
/** The timeout of one read. */
const READ_MS = 5_000;
/** In a copy of several prefixes, the pause after all of them were read again for a change. */
const READ_PAUSE_MS = 100;

/** A key and its value, decoded once for all readers. */
export interface TextPair {
  /** The key with one character for each byte, so that these texts sort as the bytes do. */
  readonly key: string;
  readonly name: string;
  readonly value: string;
}

export function textPairOf({ key, value }: Pick<api.KeyValue, "key" | "value">): TextPair {
  return { key: bytesToKey(key), name: bytesToAnyText(key), value: bytesToAnyText(value) };
}

/**
 * A watched copy of the keys of some prefixes. It always shows the state of one revision. Each
 * prefix has its own watch, and two watches get the parts of one transaction at different times. So
 * with several prefixes, events are not applied: a change makes the copy read all prefixes again.
 */
export class PrefixCopy {
  /** Why the last attempt to read has failed. */
  failure: string | undefined;
  readonly #client: Client;
  readonly #signal: AbortSignal;
  readonly #onChange: () => void;
  readonly #ranges: readonly KeyRange[];
  readonly #stale: Set<KeyRange>;
  #pairs = new Map<string, TextPair>();
  #listedRevision = 0;
  /**
   * Runs reads and updates one at a time, so that an older read cannot replace a newer one. Each
   * prefix's follower has at most one task in the queue.
   */
  readonly #queue = new SerialQueue();

  /** Follows the cluster until the signal is aborted. `onChange` is also called after a failure. */
  constructor(client: Client, all: readonly string[], signal: AbortSignal, onChange: () => void) {
    [this.#client, this.#signal, this.#onChange] = [client, signal, onChange];
    const isInner = (one: string): boolean => all.some((it) => it !== one && one.startsWith(it));
    const keys = [...new Set(all)].filter((one) => !isInner(one)).map(textToBytes);
    this.#ranges = keys.map((key) => ({ key, rangeEnd: prefixEnd(key) }));
    this.#stale = new Set(this.#ranges);
    for (const range of this.#ranges) void this.#followerOf(range).run();
  }

  /** True before the first read, and while the cluster is unreachable. */
  get isStale(): boolean {
    return this.#stale.size > 0;
  }

  /** The pairs with a prefix, in no order. Later changes do not affect the returned array. */
  under(prefix: string): TextPair[] {
    return [...this.#pairs.values()].filter(({ name }) => name.startsWith(prefix));
  }

  #followerOf(range: KeyRange): RangeFollower {
    return new RangeFollower(this.#client, range, {
      signal: this.#signal,
      limits: () => this.#limits(),
      list: async () => {
        const revision = await this.#queue.run(() => this.#list());
        this.#stale.delete(range);
        if (!this.isStale) this.failure = undefined;
        this.#onChange();
        return revision;
      },
      apply: (events) => this.#queue.run(() => this.#apply(events)),
      onStale: () => void this.#stale.add(range),
      onError: (error) => {
        this.failure = error.message;
        this.#onChange();
      },
    });
  }

  #limits(): CallContext {
    return { signal: this.#signal, deadline: Deadline.in(READ_MS), requireLeader: true };
  }

  async #list(): Promise<number> {
    const pairs = new Map<string, TextPair>();
    let revision = 0;
    for (const range of this.#ranges) {
      const pages = pagesOf(range, { pageSize: PAGE_SIZE }, async (rest) => {
        const page = await this.#client.call(kv.range, { ...rest, revision }, this.#limits());
        revision ||= page.header.revision;
        return page;
      });
      for await (const page of pages) for (const it of page.map(textPairOf)) pairs.set(it.key, it);
    }
    [this.#pairs, this.#listedRevision] = [pairs, revision];
    return revision;
  }

  async #apply(events: readonly api.Event[]): Promise<void> {
    if (this.#ranges.length === 1) {
      for (const { type, kv: stored } of events) {
        const pair = textPairOf(stored);
        if (type === api.EVENT_TYPE.DELETE) this.#pairs.delete(pair.key);
        else this.#pairs.set(pair.key, pair);
      }
      this.#onChange();
    } else if (events.at(-1)!.kv.modRevision > this.#listedRevision) {
      await this.#list();
      this.#onChange();
      await sleep(READ_PAUSE_MS, this.#signal);
    }
  }
}

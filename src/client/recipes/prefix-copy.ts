import { bytesToAnyText, bytesToKey, textToBytes, SerialQueue } from "../../common/base/index.ts";
import { sleep } from "../../common/timers/index.ts";
import { api, CODE, type KeyRange } from "../../wire/proto/index.ts";
import {
  type CallContext,
  type Client,
  Deadline,
  kv,
  pagesOf,
  prefixEnd,
  StatusError,
} from "../core/index.ts";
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
 * A prefix that the user may not read fails by itself, and the others are still followed.
 */
export class PrefixCopy {
  readonly #client: Client;
  readonly #signal: AbortSignal;
  readonly #onChange: () => void;
  /** The prefixes that lie within no other. */
  readonly #prefixes: readonly string[];
  readonly #followers: ReadonlyMap<string, RangeFollower>;
  readonly #stale: Set<string>;
  #failures = new Map<string, string>();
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
    this.#prefixes = [...new Set(all)].filter((one) => !isInner(one));
    this.#stale = new Set(this.#prefixes);
    this.#followers = new Map(this.#prefixes.map((prefix) => [prefix, this.#followerOf(prefix)]));
    for (const follower of this.#followers.values()) void follower.run();
  }

  /** True before the first read of a prefix, and while the cluster is unreachable. */
  isStale(prefix: string): boolean {
    return this.#stale.has(this.#outerOf(prefix));
  }

  /** Why the last attempt to read a prefix has failed. */
  failureOf(prefix: string): string | undefined {
    return this.#failures.get(this.#outerOf(prefix));
  }

  /** The pairs with a prefix, in no order. Later changes do not affect the returned array. */
  under(prefix: string): TextPair[] {
    return [...this.#pairs.values()].filter(({ name }) => name.startsWith(prefix));
  }

  #outerOf(prefix: string): string {
    return this.#prefixes.find((outer) => prefix.startsWith(outer))!;
  }

  #followerOf(prefix: string): RangeFollower {
    return new RangeFollower(this.#client, rangeOf(prefix), {
      signal: this.#signal,
      limits: () => this.#limits(),
      list: () => this.#queue.run(() => this.#list(prefix)),
      apply: (events) => this.#queue.run(() => this.#apply(prefix, events)),
      onStale: () => void this.#stale.add(prefix),
      onError: (error) => {
        if (this.#failures.get(prefix) === error.message) return;
        this.#failures.set(prefix, error.message);
        this.#onChange();
      },
    });
  }

  #limits(): CallContext {
    return { signal: this.#signal, deadline: Deadline.in(READ_MS), requireLeader: true };
  }

  /** Reads all prefixes at one revision, for the follower of `own`. */
  async #list(own: string): Promise<number> {
    const pairs = new Map<string, TextPair>();
    const refusals = new Map<string, string>();
    let revision = 0;
    for (const prefix of this.#prefixes) {
      const pages = pagesOf(rangeOf(prefix), { pageSize: PAGE_SIZE }, async (rest) => {
        const page = await this.#client.call(kv.range, { ...rest, revision }, this.#limits());
        revision ||= page.header.revision;
        return page;
      });
      try {
        for await (const page of pages)
          for (const it of page.map(textPairOf)) pairs.set(it.key, it);
      } catch (error) {
        const isRefused = error instanceof StatusError && error.code === CODE.permissionDenied;
        if (!isRefused || prefix === own) throw error;
        refusals.set(prefix, error.message);
        // A watch outlives the right to read, so its follower would not notice that right's return.
        this.#followers.get(prefix)!.restart();
      }
    }
    [this.#pairs, this.#listedRevision, this.#failures] = [pairs, revision, refusals];
    this.#stale.clear();
    this.#onChange();
    return revision;
  }

  async #apply(prefix: string, events: readonly api.Event[]): Promise<void> {
    if (this.#prefixes.length === 1) {
      for (const { type, kv: stored } of events) {
        const pair = textPairOf(stored);
        if (type === api.EVENT_TYPE.DELETE) this.#pairs.delete(pair.key);
        else this.#pairs.set(pair.key, pair);
      }
      this.#onChange();
    } else if (events.at(-1)!.kv.modRevision > this.#listedRevision) {
      await this.#list(prefix);
      await sleep(READ_PAUSE_MS, this.#signal);
    }
  }
}

function rangeOf(prefix: string): KeyRange {
  const key = textToBytes(prefix);
  return { key, rangeEnd: prefixEnd(key) };
}

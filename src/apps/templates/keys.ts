import {
  type CallContext,
  type Client,
  Deadline,
  kv,
  pagesOf,
  prefixEnd,
} from "../../client/core/index.ts";
import { type Copy, RangeFollower } from "../../client/recipes/index.ts";
import { bytesToAnyText, bytesToKey, textToBytes } from "../../common/base/index.ts";
import { api, type KeyRange } from "../../wire/proto/index.ts";

const PAGE_SIZE = 500;
/** Time for one read. */
const READ_MS = 5_000;

/** A key and its value, decoded once for all renderings. */
export interface Pair {
  /** The key's bytes as characters, which sort as the bytes do. */
  readonly key: string;
  /** The key without the prefix. */
  readonly name: string;
  readonly value: string;
}

export function pairOf(
  { key, value }: Pick<api.KeyValue, "key" | "value">,
  prefixBytes: number,
): Pair {
  const name = bytesToAnyText(key.subarray(prefixBytes));
  return { key: bytesToKey(key), name, value: bytesToAnyText(value) };
}

/** A watched copy of the keys of a prefix. It always shows the state of one revision. */
export class Keys implements Copy {
  readonly signal: AbortSignal;
  /** True before the first read, and while the cluster is away. */
  isStale = true;
  /** Why the last attempt to read has failed. */
  failure: string | undefined;
  readonly #client: Client;
  readonly #range: KeyRange;
  readonly #onChange: () => void;
  #pairs = new Map<string, Pair>();

  /** Follows the cluster until the signal is aborted. `onChange` also tells of failures. */
  constructor(client: Client, prefix: string, signal: AbortSignal, onChange: () => void) {
    const key = textToBytes(prefix);
    this.signal = signal;
    this.#client = client;
    this.#range = { key, rangeEnd: prefixEnd(key) };
    this.#onChange = onChange;
    void new RangeFollower(client, this.#range, this).run();
  }

  /** In no order. Later changes leave the array as it is. */
  pairs(): Pair[] {
    return [...this.#pairs.values()];
  }

  limits(): CallContext {
    return { signal: this.signal, deadline: Deadline.in(READ_MS), requireLeader: true };
  }

  async list(): Promise<number> {
    let revision = 0;
    const pages = pagesOf(this.#range, { pageSize: PAGE_SIZE }, async (rest) => {
      const page = await this.#client.call(kv.range, { ...rest, revision }, this.limits());
      revision ||= page.header!.revision;
      return page;
    });
    this.#pairs = new Map();
    for await (const pairs of pages) for (const pair of pairs) this.#put(pair);
    [this.isStale, this.failure] = [false, undefined];
    this.#onChange();
    return revision;
  }

  async apply(events: readonly api.Event[]): Promise<void> {
    for (const { type, kv: pair } of events) {
      if (type === api.EVENT_TYPE.DELETE) this.#pairs.delete(bytesToKey(pair!.key));
      else this.#put(pair!);
    }
    this.#onChange();
  }

  onStale(): void {
    this.isStale = true;
  }

  onError(error: Error): void {
    this.failure = error.message;
    this.#onChange();
  }

  #put(stored: api.KeyValue): void {
    const pair = pairOf(stored, this.#range.key.length);
    this.#pairs.set(pair.key, pair);
  }
}

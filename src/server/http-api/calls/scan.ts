import { compareBytes, keyAfter } from "../../../common/base/index.ts";
import { kv, lastKeyOf } from "../../../client/core/index.ts";
import { type api, isOpenEnd, type KeyRange } from "../../../wire/proto/index.ts";
import type { Session } from "./session.ts";

/**
 * A range request can limit keys but not bytes, so the number of keys in each batch is estimated
 * from the size of the batch before it.
 */
const BATCH = { keysFirst: 8, keysMax: 512, growth: 4, bytes: 1024 * 1024 };

export function bytesOf({ key, value }: api.KeyValue): number {
  return key.length + value.length;
}

/** Reads a range in batches of about a megabyte, all at one revision. */
export class Scan {
  /** The revision of all batches. If none was asked for, it is 0 until the first batch is read. */
  revision: number;
  isDone = false;
  readonly #session: Session;
  readonly #rangeEnd: Uint8Array | undefined;
  readonly #keysOnly: boolean;
  #from: Uint8Array;
  #batchKeys = BATCH.keysFirst;

  constructor(session: Session, range: KeyRange, { revision = 0, keysOnly = false } = {}) {
    this.#session = session;
    this.#from = range.key;
    this.#rangeEnd = range.rangeEnd;
    this.#keysOnly = keysOnly;
    this.revision = revision;
  }

  async next(): Promise<api.KeyValue[]> {
    const { header, kvs, more } = await this.#session.call(kv.range, {
      key: this.#from,
      rangeEnd: this.#rangeEnd,
      limit: this.#batchKeys,
      revision: this.revision,
      keysOnly: this.#keysOnly,
    });
    this.revision ||= header.revision;
    this.isDone = !more;
    if (more) {
      this.#from = keyAfter(lastKeyOf(kvs));
      const bytes = kvs.reduce((sum, pair) => sum + bytesOf(pair), 0);
      const fitting = Math.ceil((kvs.length * BATCH.bytes) / bytes);
      this.#batchKeys = Math.min(fitting, kvs.length * BATCH.growth, BATCH.keysMax);
    }
    return kvs;
  }

  /** Skips the keys before `key`, or all remaining keys if `key` is undefined. */
  skipTo(key: Uint8Array | undefined): void {
    const end = this.#rangeEnd!;
    if (key === undefined || (!isOpenEnd(end) && compareBytes(key, end) >= 0)) {
      this.isDone = true;
    } else if (compareBytes(key, this.#from) > 0) {
      this.#from = key;
      this.#batchKeys = BATCH.keysFirst;
    }
  }
}

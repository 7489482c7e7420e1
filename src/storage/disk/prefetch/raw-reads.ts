import { allocBytes } from "../../../common/base/index.ts";
import { after } from "../../../common/timers/index.ts";
import { pageOverflow } from "../../bolt/index.ts";
import type { PageFile } from "../page-file.ts";

const READ_BYTES_MAX = 1024 * 1024;
/** A read that takes longer fails. It may hang on a free page, which the work does not need. */
export const READ_MS_MAX = 10_000;

export interface Span {
  readonly offset: number;
  length: number;
}

/** Unchecked reads in threads, all into one buffer. No call may follow one that has rejected. */
export class RawReads {
  readonly #file: PageFile;
  readonly #threads: number;
  readonly #memory: Uint8Array = allocBytes(READ_BYTES_MAX);

  constructor(file: PageFile, threads: number) {
    this.#file = file;
    this.#threads = threads;
  }

  /** A page with as much of its overflow as fits, valid until the next call. */
  async page(page: number): Promise<Uint8Array> {
    const { pageSize } = this.#file;
    const offset = page * pageSize;
    const first = await this.#read({ offset, length: pageSize });
    const length = (1 + pageOverflow(first)) * pageSize;
    return length === pageSize ? first : this.#read({ offset, length });
  }

  /** Brings spans into the system's cache, several at a time. */
  async load(spans: Generator<Span>): Promise<void> {
    // The loops share one generator, so the first that fails ends the others.
    const readAll = async (): Promise<void> => {
      for (const span of spans) await this.#read(span);
    };
    await Promise.all(Array.from({ length: this.#threads }, readAll));
  }

  #read({ offset, length }: Span): Promise<Uint8Array> {
    const bytes = this.#memory.subarray(0, Math.min(length, this.#file.sizeBytes - offset));
    return new Promise((resolve, reject) => {
      const timer = after(READ_MS_MAX, () => {
        reject(new Error(`the read at offset ${offset} takes too long`));
      });
      void this.#file
        .fill(offset, bytes)
        .then(() => resolve(bytes), reject)
        .finally(() => timer.stop());
    });
  }
}

/** Sorts blocks, and joins adjacent ones. */
export function* spansOf(blocks: Iterable<number>, blockBytes: number): Generator<Span> {
  const spans: Span[] = [];
  for (const block of Uint32Array.from(blocks).toSorted()) {
    const offset = block * blockBytes;
    const last = spans.at(-1);
    const isAdjacent = last !== undefined && last.offset + last.length === offset;
    if (isAdjacent && last.length < READ_BYTES_MAX) last.length += blockBytes;
    else spans.push({ offset, length: blockBytes });
  }
  yield* spans;
}

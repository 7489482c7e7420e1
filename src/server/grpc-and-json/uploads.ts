import { after, type Timer } from "../../common/timers/index.ts";

const MIB = 1024 * 1024;
/** While all uploads together have less than this, none waits. */
const FREE_BYTES = 32 * MIB;
/** Above `FREE_BYTES`, only the uploads that have one of these slots are read. */
const SLOTS = 8;
/** No slot is given out while handlers work on more than this. */
const TAKEN_BYTES = 32 * MIB;
/** An upload loses its slot if it brings less than `PROGRESS_BYTES` in this time. */
const PROGRESS_MS = 250;
const PROGRESS_BYTES = 16 * 1024;
/** The spare slot lets waiting uploads grow, so it is lent only while they have less than this. */
const LENDING_BYTES = 64 * MIB;
/** Memory for uploads that do not wait. A single one may take more, if its own limit is higher. */
const HELD_BYTES_MAX = 128 * MIB;
/** Memory for uploads that wait. Over HTTP/2, each connection sends a window before it stops. */
const PAUSED_BYTES_MAX = 256 * MIB;
/** The most that is added to `FREE_BYTES`. The rest of `HELD_BYTES_MAX` is left for the slots. */
const EXTRA_BYTES_MAX = 80 * MIB;
/** While memory is short, the share of its limit for uploads that arrive, and for those that wait. */
const SHORT_SHARE = 1 / 8;

/** A long request body, as `Uploads` sees it. */
export interface Upload {
  /** The bytes that have arrived. */
  readonly length: number;
  readonly bytesMax: number;
  /** Stops the client, and calls `ready` once the connection could serve the request. */
  pause(ready: () => void): void;
  resume(): void;
  /** Discards the bytes, for which there is no memory. */
  drop(): void;
}

/** A set of uploads with the sum of their lengths, in the order in which they were last counted. */
class Group {
  readonly lengths = new Map<Upload, number>();
  bytes = 0;

  count(upload: Upload): void {
    this.delete(upload);
    this.lengths.set(upload, upload.length);
    this.bytes += upload.length;
  }

  delete(upload: Upload): boolean {
    this.bytes -= this.lengths.get(upload) ?? 0;
    return this.lengths.delete(upload);
  }
}

/**
 * Bounds the memory of long request bodies. Under load a few are read at a time, oldest first, and
 * the others wait. At the bounds, the uploads that have been silent longest are dropped.
 */
export class Uploads {
  /** While this is true, nothing is added to `FREE_BYTES`, and `SHORT_SHARE` applies. */
  isMemoryShort = (): boolean => false;
  memoryLimitBytes = (): number => Infinity;
  readonly #arriving = new Group();
  readonly #paused = new Group();
  readonly #taken = new Group();
  /** Paused uploads that are ready for a slot, oldest first. */
  readonly #queue = new Set<Upload>();
  /** The uploads that have a slot, each with the timer that checks its progress. */
  readonly #slots = new Map<Upload, Timer>();
  /** How often an upload was completed, or has passed two checks of its slot in a row. */
  #advances = 0;
  /** Added to `FREE_BYTES` until the uploads fit into that again. */
  #extraBytes = 0;

  /** Call this when bytes have arrived. It may pause this upload, and drop any. */
  grew(upload: Upload): void {
    const isPaused = this.#paused.lengths.has(upload);
    (isPaused ? this.#paused : this.#arriving).count(upload);
    if (this.#bytes > FREE_BYTES + this.#extraBytes && !isPaused && !this.#slots.has(upload))
      this.#pause(upload);
    this.#shed(this.#paused, this.#bound(PAUSED_BYTES_MAX, upload));
    this.#shed(this.#arriving, this.#bound(HELD_BYTES_MAX - this.#taken.bytes, upload));
  }

  /** A handler has the complete body, so it cannot be dropped any more. */
  taken(upload: Upload): void {
    this.#advances++;
    if (this.#arriving.delete(upload)) this.#taken.count(upload);
    this.#freeSlot(upload);
  }

  remove(upload: Upload): void {
    for (const group of [this.#arriving, this.#paused, this.#taken]) group.delete(upload);
    this.#queue.delete(upload);
    if (this.#bytes <= FREE_BYTES) this.#extraBytes = 0;
    this.#freeSlot(upload);
  }

  get #bytes(): number {
    return this.#arriving.bytes + this.#paused.bytes + this.#taken.bytes;
  }

  /**
   * Lets `FREE_BYTES` more arrive, because no upload advances. Behind a proxy, one that is paused
   * can block all others of its client. At the limit they advance slowly, as the slots rotate.
   */
  #resumeAll(): void {
    if (this.#paused.bytes === 0 || this.#bytes > EXTRA_BYTES_MAX || this.isMemoryShort()) return;
    this.#extraBytes = Math.max(this.#extraBytes, this.#bytes);
    for (const upload of Array.from(this.#paused.lengths.keys())) this.#resume(upload);
  }

  #pause(upload: Upload): void {
    this.#arriving.delete(upload);
    this.#paused.count(upload);
    upload.pause(() => {
      if (this.#paused.lengths.has(upload)) this.#queue.add(upload);
      this.#fillSlots(this.#queue);
    });
  }

  /** The bound of a group, which always has room for one body. */
  #bound(usualBytes: number, { bytesMax }: Upload): number {
    const share = Math.max(FREE_BYTES, SHORT_SHARE * this.memoryLimitBytes());
    const affordable = this.#bytes > share && this.isMemoryShort() ? share : Infinity;
    return Math.max(Math.min(usualBytes, affordable), bytesMax);
  }

  #shed(group: Group, bytesMax: number): void {
    for (const upload of group.lengths.keys()) {
      if (group.bytes <= bytesMax) return;
      this.remove(upload);
      upload.drop();
    }
  }

  #freeSlot(upload: Upload, successors: Iterable<Upload> = this.#queue): void {
    this.#slots.get(upload)?.stop();
    this.#slots.delete(upload);
    this.#fillSlots(successors);
  }

  #fillSlots(candidates: Iterable<Upload>): void {
    for (const upload of candidates) {
      if (this.#slots.size >= SLOTS || this.#taken.bytes > TAKEN_BYTES) return;
      this.#giveSlot(upload);
      this.#resume(upload);
    }
  }

  /** Lends one more slot for `PROGRESS_MS`, so that a fast upload can pass slow ones. */
  #lendSpareSlot(): void {
    const [upload] = this.#queue;
    if (upload === undefined || this.#slots.size > SLOTS) return;
    if (this.#paused.bytes > LENDING_BYTES || this.#taken.bytes > TAKEN_BYTES) return;
    this.#slots.set(upload, after(PROGRESS_MS, () => this.#freeSlot(upload)).unref());
    this.#resume(upload);
  }

  #resume(upload: Upload): void {
    this.#queue.delete(upload);
    this.#paused.delete(upload);
    this.#arriving.count(upload);
    upload.resume();
  }

  #giveSlot(upload: Upload, checksPassed = 0): void {
    const dueBytes = upload.length + PROGRESS_BYTES;
    const advances = this.#advances;
    const check = (): void => {
      if (upload.length < dueBytes) {
        if (this.#advances === advances) this.#resumeAll();
        // The next uploads may have stalled as well, so the slot goes to the newest.
        return this.#freeSlot(upload, [...this.#queue].toReversed());
      }
      // The first check can be passed with what a blocked proxy had in its buffers.
      if (checksPassed > 0) this.#advances++;
      this.#giveSlot(upload, checksPassed + 1);
      this.#lendSpareSlot();
    };
    this.#slots.set(upload, after(PROGRESS_MS, check).unref());
  }
}

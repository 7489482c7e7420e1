import { allocBytes, assert } from "../../../common/base/index.ts";
import { bothMetas, type Pin, readMeta } from "../../../storage/bolt/index.ts";
import type { HashPort, RawFile, SnapshotImage } from "../ports.ts";

/** A read of an image that was cancelled rejects with this. */
export class ImageCancelled extends Error {
  constructor() {
    super("the snapshot was cancelled: it kept old pages while the database was near its quota");
  }
}

/**
 * A consistent image of the page file while the file goes on changing. Both meta pages are written
 * anew from the pinned commit, as by bbolt's `WriteTo`. An image can have several holders. After
 * the last one has closed it, its pages can be reused. A read of a damaged page rejects, and free
 * pages read as zeros.
 */
export class PinnedImage {
  readonly #sizeBytes: number;
  readonly #pageSize: number;
  readonly #pin: Pin;
  readonly #file: RawFile;
  readonly #metas: Uint8Array;
  #holders = 0;
  #reads = 0;
  #isCancelled = false;

  constructor(pin: Pin, file: RawFile) {
    this.#pin = pin;
    this.#file = file;
    const meta = readMeta(pin.meta);
    assert(typeof meta !== "string", "a durable meta page is valid");
    this.#sizeBytes = meta.sizeInPages * meta.pageSize;
    this.#pageSize = meta.pageSize;
    this.#metas = bothMetas(meta);
  }

  get isPinned(): boolean {
    return this.#holders > 0 && !this.#isCancelled;
  }

  /** Lets the pages be reused. The holders must still close the image. */
  cancel(): void {
    this.#isCancelled = true;
    this.#maybeRelease();
  }

  /** Adds a holder, which must close what this returns. */
  hold(): SnapshotImage {
    let isOpen = true;
    this.#holders++;
    return {
      sizeBytes: this.#sizeBytes,
      read: (offset, bytes) => this.#read(offset, bytes),
      close: () => {
        if (isOpen) this.#letGo();
        isOpen = false;
      },
    };
  }

  async #read(offset: number, bytes: Uint8Array): Promise<void> {
    const pageSize = this.#pageSize;
    const before = offset % pageSize;
    if (before === 0 && bytes.length % pageSize === 0) return this.#readPages(offset, bytes);
    // Only whole pages can be checked.
    const pages = allocBytes(Math.ceil((before + bytes.length) / pageSize) * pageSize);
    await this.#readPages(offset - before, pages);
    bytes.set(pages.subarray(before, before + bytes.length));
  }

  async #readPages(offset: number, bytes: Uint8Array): Promise<void> {
    const metas = this.#metas.subarray(offset, offset + bytes.length);
    bytes.set(metas);
    if (metas.length === bytes.length) return;
    if (this.#isCancelled) throw new ImageCancelled();
    this.#reads++;
    try {
      await this.#file.read(offset + metas.length, bytes.subarray(metas.length));
    } finally {
      this.#reads--;
      this.#maybeRelease();
    }
    if (this.#isCancelled) throw new ImageCancelled();
    // After a close, later commits may have written to the pages.
    if (this.#holders === 0) throw new Error("the image was closed during a read");
    this.#pin.filter?.(offset / this.#pageSize, bytes);
  }

  #letGo(): void {
    if (--this.#holders > 0) return;
    this.#maybeRelease();
    this.#file.close();
  }

  /** Reads end first: the file may then be cut, and a read beyond its end would look like damage. */
  #maybeRelease(): void {
    if (this.#reads === 0 && !this.isPinned) this.#pin.release();
  }
}

/**
 * An image that is read from the beginning to the end, and its hash. Clients get it as a snapshot.
 */
export class HashedImage {
  readonly sizeBytes: number;
  readonly #image: SnapshotImage;
  readonly #hash: HashPort;
  #offset = 0;

  constructor(image: SnapshotImage, hash: HashPort) {
    this.sizeBytes = image.sizeBytes;
    this.#image = image;
    this.#hash = hash;
  }

  async read(length: number): Promise<Uint8Array> {
    const bytes = allocBytes(length);
    await this.#image.read(this.#offset, bytes);
    this.#offset += length;
    this.#hash.update(bytes);
    return bytes;
  }

  /**
   * The rest of the image in blocks of `bytesMax`. A block is valid until the next one is asked
   * for. A thread reads the next block while this one is hashed and sent.
   */
  async *blocks(bytesMax: number): AsyncGenerator<Uint8Array, void> {
    let [memory, other] = [allocBytes(bytesMax), allocBytes(bytesMax)];
    const readNext = async (): Promise<Uint8Array> => {
      [memory, other] = [other, memory];
      const block = memory.subarray(0, this.sizeBytes - this.#offset);
      if (block.length > 0) await this.#image.read(this.#offset, block);
      this.#offset += block.length;
      return block;
    };
    let reading = readNext();
    try {
      for (let block = await reading; block.length > 0; block = await reading) {
        reading = readNext();
        // Avoids an unhandled rejection. The failure is thrown when the block is awaited, which may
        // be many turns later.
        reading.catch(() => {});
        this.#hash.update(block);
        yield block;
      }
    } finally {
      // The read under way must end first, because the caller closes the file next.
      await reading;
    }
  }

  /** SHA-256 of everything read. */
  digest(): Uint8Array {
    return this.#hash.digest();
  }

  close(): void {
    this.#image.close();
  }
}

import { allocBytes, Arena } from "../../../common/base/index.ts";

/** Larger pieces are not kept: they are rare, and filling them costs more than allocating them. */
const SPARE_BYTES_MAX = 512 * 1024;
/** Pieces kept, 2 MiB together at most. More large replies are rarely made at the same time. */
const SPARES_MAX = 4;

/** Memory for replies until they are sent. */
export class ReplyMemory {
  readonly #arena = new Arena();
  readonly #spares: Uint8Array[] = [];

  /** A piece that is not given back. */
  alloc(length: number): Uint8Array {
    return this.#arena.alloc(length);
  }

  copy(source: Uint8Array): Uint8Array {
    return this.#arena.copy(source);
  }

  /**
   * A large piece. The caller may return it with `give`. Allocating one for each page of a list
   * would run the garbage collector again and again.
   */
  take(length: number): Uint8Array {
    if (length > SPARE_BYTES_MAX) return allocBytes(length);
    const spare = this.#spares.pop();
    return spare !== undefined && spare.length >= length ? spare : allocBytes(length);
  }

  /** Keeps or drops a piece from `take`. The caller must not use it afterwards. */
  give(piece: Uint8Array): void {
    if (this.isSpare(piece) && this.#spares.length < SPARES_MAX) this.#spares.push(piece);
  }

  /** Whether pieces of this size are kept. */
  isSpare(piece: Uint8Array): boolean {
    return piece.length <= SPARE_BYTES_MAX;
  }
}

import { hash } from "node:crypto";
import { crc32c } from "../../../common/base/index.ts";
import type { Change } from "./changes.ts";

/**
 * The last change of each key that this process has copied. One revision for all keys would not
 * do: a comparison may end half way, and a restored source uses its revisions again.
 */
export class CopiedChanges {
  /** Checksums by the hashes of keys. One large map would stall the process whenever it grows. */
  readonly #puts = Array.from({ length: 256 }, () => new Map<number, number>());
  /** Only the last revision with deletions is kept, because no watch goes back further. */
  #deletions = { revision: 0, ids: new Set<number>() };

  has({ key, value, revision }: Change): boolean {
    const { puts, id } = this.#locate(key);
    if (value !== undefined) return puts.get(id) === checksum(value, revision);
    return revision === this.#deletions.revision && this.#deletions.ids.has(id) && !puts.has(id);
  }

  add({ key, value, revision }: Change): void {
    const { puts, id } = this.#locate(key);
    if (value !== undefined) return void puts.set(id, checksum(value, revision));
    puts.delete(id);
    if (revision !== this.#deletions.revision) this.#deletions = { revision, ids: new Set() };
    this.#deletions.ids.add(id);
  }

  /** Counts a put from before `--rev` as copied, unless a later put of its key is known. */
  addSkipped(change: Change): void {
    const { puts, id } = this.#locate(change.key);
    if (!puts.has(id)) this.add(change);
  }

  #locate(key: Uint8Array): { puts: Map<number, number>; id: number } {
    const digest = hash("sha256", key);
    const puts = this.#puts[Number.parseInt(digest.slice(0, 2), 16)]!;
    // A number holds 13 hexadecimal digits exactly.
    return { puts, id: Number.parseInt(digest.slice(2, 15), 16) };
  }
}

/** The result is signed, because V8 stores such an integer without an allocation. */
const checksum = (value: Uint8Array, revision: number): number => crc32c(revision >>> 0, value) | 0;

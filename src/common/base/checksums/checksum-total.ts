/**
 * One checksum for a set of checksums, which does not depend on their order. It is the sum, modulo
 * 2^32, of the members after MurmurHash3's finalizer. CRCs are linear, so without that step the
 * same change in two members would cancel out far too often.
 */
export class ChecksumTotal {
  /** A signed integer, which V8 stores without an allocation. */
  #sum = 0;

  /** An unsigned 32-bit number; 0 for the empty set. */
  get value(): number {
    return this.#sum >>> 0;
  }

  add(checksum: number): void {
    this.#sum = (this.#sum + mix(checksum)) | 0;
  }

  remove(checksum: number): void {
    this.#sum = (this.#sum - mix(checksum)) | 0;
  }
}

function mix(checksum: number): number {
  const first = Math.imul(checksum ^ (checksum >>> 16), 0x85ebca6b);
  const second = Math.imul(first ^ (first >>> 13), 0xc2b2ae35);
  return second ^ (second >>> 16);
}

/** Fields and alignment in executable files. */

/** Reads an unsigned little-endian number of 64 bits. */
export function read64(bytes: Buffer, at: number): number {
  return Number(bytes.readBigUInt64LE(at));
}

/** Writes an unsigned little-endian number of 64 bits. */
export function write64(bytes: Buffer, at: number, value: number): void {
  bytes.writeBigUInt64LE(BigInt(value), at);
}

/** The smallest multiple of `unit` that is not below `value`. */
export function roundUp(value: number, unit: number): number {
  return Math.ceil(value / unit) * unit;
}

/** A copy of the bytes, with zeros up to a multiple of `unit`. */
export function padded(bytes: Buffer, unit: number): Buffer {
  return Buffer.concat([bytes], roundUp(bytes.length, unit));
}

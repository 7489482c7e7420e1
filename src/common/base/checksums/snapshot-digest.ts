/** The SHA-256 that `snapshot save` appends to a database. A member's own file has none. */

export const SHA256_BYTES = 32;
const SECTOR_BYTES = 512;

/** Only the size tells, because a database consists of whole sectors. */
export function endsWithDigest(fileBytes: number): boolean {
  return fileBytes % SECTOR_BYTES === SHA256_BYTES;
}

/** Whether a file can be a whole database without a digest. */
export function endsWithSector(fileBytes: number): boolean {
  return fileBytes % SECTOR_BYTES === 0;
}

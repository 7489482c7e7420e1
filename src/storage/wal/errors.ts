/**
 * The log cannot be used: it has damage that is not a torn last write, or contradicts itself. The
 * message names the file and the byte offset.
 */
export class WalError extends Error {
  readonly file: string;
  readonly offset: number;

  constructor(reason: string, place: { readonly file: string; readonly offset: number }) {
    super(`wal: ${reason}, in ${place.file} at offset ${place.offset}`);
    this.file = place.file;
    this.offset = place.offset;
  }
}

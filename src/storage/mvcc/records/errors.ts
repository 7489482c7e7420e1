/** A record is malformed, or the page file lacks one that the index has: the file is damaged. */
export class StoreError extends Error {
  override readonly name = "StoreError";
}

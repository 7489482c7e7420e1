/**
 * The file is damaged, not a bbolt file, or has a newer format. The message names page and offset.
 */
export class BoltError extends Error {
  override readonly name = "BoltError";
}

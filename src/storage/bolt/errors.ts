/**
 * The file is damaged, not a bbolt file, or has a newer format. If one page is at fault, the
 * message names it.
 */
export class BoltError extends Error {
  override readonly name = "BoltError";
}

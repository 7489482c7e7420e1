/**
 * What is damaged: the database file, the log, the data directory as a whole, the state, or the
 * history. With the last two the files are intact: the state differs from that of the majority, or
 * the member has entries that the leader's history lacks.
 */
export type DamagedPart = "database" | "log" | "directory" | "state" | "history";

/**
 * A member has found that its own data is wrong. Whoever finds this reports it as a fatal error.
 * The message says what was found, and does not name the file.
 */
export class DamageError extends Error {
  override readonly name = "DamageError";
  readonly part: DamagedPart;

  constructor(part: DamagedPart, message: string, options?: ErrorOptions) {
    super(message, options);
    this.part = part;
  }
}

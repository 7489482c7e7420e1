/**
 * What is damaged: the database file, the log, the data directory as a whole, or the state, which
 * differs from that of the majority although its files are intact.
 */
export type DamagedPart = "database" | "log" | "directory" | "state";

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

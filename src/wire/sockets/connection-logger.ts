/** The part of a log that this module writes to. */
export interface ConnectionLogger {
  debug(message: string, fields: object): void;
  info(message: string, fields: object): void;
  warn(message: string, fields: object): void;
}

/** The logger methods that `sockets` and `tls` call. */
export interface ConnectionLogger {
  debug(message: string, fields: object): void;
  info(message: string, fields: object): void;
  warn(message: string, fields: object): void;
}

type Fields = Readonly<Record<string, unknown>>;

/** The log of a restore. `caller` is the place in etcdutl that writes the same line. */
export interface RestoreLog {
  log(caller: string, message: string, fields?: Fields): void;
  warn(caller: string, message: string, fields?: Fields): void;
}

/** For commands that etcdutl does not have. */
export const SILENT_LOG: RestoreLog = { log: () => {}, warn: () => {} };

import { descriptors, fileLimit, RESERVED_DESCRIPTORS } from "../../wire/sockets/index.ts";
import { checkDataDir } from "../../storage/disk/index.ts";
import { type Config, FlagError } from "../config/index.ts";

/** One below the bound of a port, which closes a new connection whoever has made it. */
const CONNECTIONS_MAX = 65_535;

/** The connections that users share. The ports accept a few more, so that one can be exchanged. */
export function connectionLimit(): number {
  return Math.min(CONNECTIONS_MAX, descriptors.shared);
}

/** Checks the data directory and the limit of open files. Throws FlagError with etcd's texts. */
export function checkMachine({ dataDir: dir }: Config): void {
  try {
    checkDataDir(dir);
  } catch (error) {
    const { message } = error as Error;
    throw new FlagError("failed to list data directory", "fatal", { dir, error: message });
  }
  const limit = fileLimit();
  if (limit === undefined || limit > RESERVED_DESCRIPTORS) return;
  const message = "file descriptor limit of etcd process is too low; please set higher";
  throw new FlagError(message, "fatal", { limit, "recommended-limit": RESERVED_DESCRIPTORS });
}

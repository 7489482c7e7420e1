import { checkDataDir } from "../../storage/disk/index.ts";
import { type Config, FlagError } from "../config/index.ts";
import { fileLimit } from "./process-usage.ts";

/** Open files that a member needs before the first client connects; the number is etcd's. */
const OWN_FILES = 150;

/** One below the bound of a port, which closes a new connection whoever has made it. */
const CONNECTIONS_MAX = 65_535;

/** How many connections clients may have, so that the member can still open its own files. */
export async function connectionLimit(): Promise<number> {
  const files = (await fileLimit()) ?? Infinity;
  return Math.min(CONNECTIONS_MAX, files - Math.min(OWN_FILES, Math.ceil(files / 4)));
}

/** Checks the data directory and the limit of open files. Throws FlagError with etcd's texts. */
export async function checkMachine({ dataDir: dir }: Config): Promise<void> {
  try {
    checkDataDir(dir);
  } catch (error) {
    const { message } = error as Error;
    throw new FlagError("failed to list data directory", "fatal", { dir, error: message });
  }
  const limit = await fileLimit();
  if (limit === undefined || limit > OWN_FILES) return;
  const message = "file descriptor limit of etcd process is too low; please set higher";
  throw new FlagError(message, "fatal", { limit, "recommended-limit": OWN_FILES });
}

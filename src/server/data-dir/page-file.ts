import type { Logger } from "../../common/observe/index.ts";
import type { Db } from "../../storage/bolt/index.ts";
import { mend, PageFile } from "../../storage/disk/index.ts";
import type { Config } from "../config/index.ts";
import type { Host } from "../process/index.ts";

export interface OpenOptions {
  readonly config: Config;
  readonly host: Host;
  readonly acceptsDamage?: boolean;
}

/**
 * Opens a page file, and creates it when it is missing. A lock keeps other processes out; taking it
 * needs a child process, and `meanwhile` runs in that time.
 */
export function openPageFile(
  path: string,
  { config, host, acceptsDamage = false }: OpenOptions,
  meanwhile = (): void => {},
): Promise<PageFile> {
  return PageFile.open(path, {
    io: host.io,
    acceptsDamage,
    cacheBytes: config.pageCacheBytes,
    growthBytes: host.pageGrowthBytes,
    lock: (fd) => {
      const locked = host.lock(fd, config.dataDir);
      meanwhile();
      return locked;
    },
  });
}

/**
 * Mends a file of an earlier release. A member does so before it uses a file, so that neither its
 * directory nor any of its snapshots can give etcd a flawed one.
 */
export async function mendPageFile(file: PageFile, db: Db, logger: Logger): Promise<void> {
  const pages = await mend(file, db);
  if (pages === 0) return;
  logger.info("mended the database file, so that etcd can write to it", { path: file.path, pages });
}

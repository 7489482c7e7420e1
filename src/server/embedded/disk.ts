import { constants } from "node:fs";
import { dirname, normalize } from "node:path";
import { type DataDir, MemoryFiles } from "../../storage/disk/index.ts";

export const DIR: DataDir = {
  path: normalize("/data"),
  snap: normalize("/data/member/snap"),
  wal: normalize("/data/member/wal"),
};

/** Far smaller than on a real disk, so that a new member allocates little memory. */
export const SEGMENT_BYTES = 256 * 1024;
export const PAGE_GROWTH_BYTES = 1024 * 1024;

/**
 * A data directory in memory. It simulates no power failure, so it keeps no copy of the synced
 * bytes.
 */
export class MemoryDisk extends MemoryFiles {
  constructor() {
    super();
    for (const path of [DIR.path, dirname(DIR.snap), DIR.snap]) this.addDirectory(path);
  }

  override open(path: string, flags: number): Promise<number> {
    return super.open(path, flags & ~constants.O_DSYNC);
  }

  override async sync(): Promise<void> {}
}

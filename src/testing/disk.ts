import { constants } from "node:fs";
import { dirname } from "node:path";
import { type DataDir, MemoryFiles } from "../disk/index.ts";

export const DIR: DataDir = { path: "/data", snap: "/data/member/snap", wal: "/data/member/wal" };

/** A data directory in memory. Its power never fails, so it keeps no copy of the synced bytes. */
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

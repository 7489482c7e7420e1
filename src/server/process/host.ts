import { wallMs } from "../../common/observe/index.ts";
import { type FileIo, lockFile, nodeFileIo, PAGE_GROWTH_BYTES } from "../../storage/disk/index.ts";
import { SEGMENT_BYTES } from "../../storage/wal/index.ts";
import type { TimePort } from "../../consensus/member/index.ts";
import { loopTime } from "./time.ts";

/** Files, time and random numbers for a member. A simulation passes its own. */
export interface Host {
  readonly io: FileIo;
  /** Locks an open database file against other processes. Throws LockError. */
  readonly lock: (fd: number, directory: string) => Promise<void>;
  readonly time: TimePort;
  /**
   * Milliseconds since 1970, with a fraction. Request ids start from this time, so no two runs
   * share any.
   */
  readonly wallMs: () => number;
  /** A whole number in [0, bound). */
  readonly random: (bound: number) => number;
  /** Bytes after which a segment of the log is finished. */
  readonly segmentBytes: number;
  /** Bytes by which the page file grows at a time. */
  readonly pageGrowthBytes: number;
}

/** The real files, clock and random numbers of this process. */
export function machine(): Host {
  return {
    io: nodeFileIo,
    lock: lockFile,
    time: loopTime,
    wallMs,
    random: (bound) => Math.floor(Math.random() * bound),
    segmentBytes: SEGMENT_BYTES,
    pageGrowthBytes: PAGE_GROWTH_BYTES,
  };
}

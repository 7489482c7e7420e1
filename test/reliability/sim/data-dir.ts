/** The data directory of a member, on a disk in memory. */
import type { Prng } from "../../../src/common/base/index.ts";
import { dataDirPaths, DiskError } from "../../../src/storage/disk/index.ts";
import { Disk, type Survives } from "./disk.ts";

export const DIR = dataDirPaths({ dataDir: "/data", walDir: "" });

/** A disk with an empty data directory. */
export function newDisk(): Disk {
  const disk = new Disk();
  for (const path of ["/data", "/data/member", DIR.snap]) disk.place(path);
  return disk;
}

/** Draws how much unsynced data survives a power loss: all, nothing, or a random part. */
export function drawSurvival(random: Prng): Survives {
  const chance = random.below(5);
  return () => random.below(4) < chance;
}

/**
 * Whether the error comes from a failed file call. A member may stop after those, and after no
 * others.
 */
export function isOfDisk(error: unknown): boolean {
  return error instanceof DiskError || (error instanceof Error && "syscall" in error);
}

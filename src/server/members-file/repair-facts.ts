import { access, constants, readdir, stat, statfs } from "node:fs/promises";
import { dirname, join } from "node:path";
import { type DataDir, nodeFileIo, readWalIds } from "../../storage/disk/index.ts";
import { SEGMENT_BYTES } from "../../storage/wal/index.ts";
import type { RepairFacts } from "../../state/member-list/index.ts";

/**
 * Looks at the disks of a damaged member, whose directories may be gone. Writes nothing. A new copy
 * is taken to need the size of the damaged database file, and one segment of the log. Rejects if a
 * directory cannot be read or written, as on a file system that has become read-only.
 */
export async function readRepairFacts(dir: DataDir): Promise<RepairFacts> {
  const files = (await readdir(dir.path).catch(ignoreMissing)) ?? [];
  const earlier = files
    .filter((file) => file.startsWith("member.damaged-"))
    .map((file) => join(dir.path, file));
  const databaseBytes = (await stat(join(dir.snap, "db")).catch(ignoreMissing))?.size ?? 0;
  return {
    clusterId: (await readWalIds(nodeFileIo, dir.wal))?.clusterId,
    earlier: await Promise.all(
      earlier.map(async (path) => ({ path, atMs: (await stat(path)).mtimeMs })),
    ),
    room: [
      {
        path: dir.path,
        freeBytes: await freeBytesAt(dir.path),
        neededBytes: databaseBytes + SEGMENT_BYTES,
      },
      { path: dir.wal, freeBytes: await freeBytesAt(dir.wal), neededBytes: SEGMENT_BYTES },
    ],
  };
}

/** A missing directory would be created on the disk of its parent. */
async function freeBytesAt(path: string): Promise<number> {
  const disk = await statfs(path).catch(ignoreMissing);
  if (disk === undefined) return freeBytesAt(dirname(path));
  await access(path, constants.W_OK);
  // Some file systems, such as ramfs, report no size.
  return disk.blocks === 0 ? Number.POSITIVE_INFINITY : disk.bavail * disk.bsize;
}

function ignoreMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== "ENOENT") throw error;
  return undefined;
}

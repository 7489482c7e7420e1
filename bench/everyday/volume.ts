/**
 * A file system for one member: ext4 on a loop device, whose image is in memory. So the kernel
 * counts each member's requests, and no member waits for another's flush.
 */
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, truncateSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { skip } from "../../test/lib/cluster/command.ts";
import { must } from "../../test/lib/machine.ts";
import { dropDir, freshDir } from "../../test/lib/processes.ts";

const HAS_OWN_MOUNTS = "QUORD_BENCH_OWN_MOUNTS";
/** The image is sparse. */
const IMAGE_BYTES = 2 ** 31;
const SECTOR_KIB = 0.5;
/** Nothing is left for the kernel to initialize during a measurement. */
const MKFS = "mkfs.ext4 -q -b 4096 -N 256 -J size=16 -E lazy_itable_init=0,lazy_journal_init=0";

/** The kernel counts the empty request that carries a flush among the block writes, too. */
export type DiskWork = Record<"blockWrites" | "flushes" | "writtenKib", number>;

const volumes = new Set<Volume>();
// The mounts must end before the fresh directories are removed. Signals also lead here.
process.prependListener("exit", () => {
  for (const volume of volumes) volume.remove();
});

/** Starts this program again in a mount namespace, so that no mount outlives its processes. */
export function enterOwnMounts(): void {
  if (process.env[HAS_OWN_MOUNTS] === "yes") return;
  if (!existsSync("/dev/loop-control") || spawnSync("unshare", ["-m", "true"]).status !== 0) {
    skip("needs root, a mount namespace and loop devices");
  }
  const command = ["env", `${HAS_OWN_MOUNTS}=yes`, "unshare", "-m", ...process.argv];
  process.execve!("/usr/bin/env", command, process.env);
}

export class Volume {
  readonly #dir: string = freshDir();
  readonly image: string = join(this.#dir, "image");
  /** The mount point. */
  readonly path: string = join(this.#dir, "mount");
  #device = "";

  constructor(imageBytes: number = IMAGE_BYTES) {
    volumes.add(this);
    must(`mount -t tmpfs volume ${this.#dir}`);
    mkdirSync(this.path);
    writeFileSync(this.image, "");
    truncateSync(this.image, imageBytes);
    must(`${MKFS} ${this.image}`);
  }

  mount(): void {
    must(`mount -t ext4 -o loop ${this.image} ${this.path}`);
    this.#device = basename(must(`findmnt -no SOURCE ${this.path}`).trim());
  }

  /** Drops all that the system has cached of the volume. No file may be open. */
  remount(): void {
    must(`umount ${this.path}`);
    this.mount();
  }

  /** Until the next mount, the device passes requests on without waiting for earlier ones. */
  overlapRequests(): void {
    must(`losetup --direct-io=on /dev/${this.#device}`);
  }

  /** Writes what earlier work has left in the system's cache. */
  sync(): void {
    must(`sync -f ${this.path}`);
  }

  /** The counters of the device. They do not start at zero. */
  work(): DiskWork {
    const fields = this.#counters();
    return { blockWrites: fields[4]!, flushes: fields[15]!, writtenKib: fields[6]! * SECTOR_KIB };
  }

  /** The read requests of the device, which do not start at zero either. */
  reads(): number {
    return this.#counters()[0]!;
  }

  #counters(): number[] {
    const text = readFileSync(`/sys/block/${this.#device}/stat`, "latin1");
    return text.trim().split(/ +/).map(Number);
  }

  /** The kernel frees the loop device when the last open file on it is closed. */
  remove(): void {
    volumes.delete(this);
    // The image of a slow volume is a mount, too.
    for (const path of [this.path, this.image, this.#dir]) spawnSync("umount", ["--lazy", path]);
    dropDir(this.#dir);
  }
}

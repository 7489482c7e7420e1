/** A real file system in an image file. It needs root, and a mount namespace of its own. */
import {
  closeSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { run } from "../../../tools/release/system.ts";
import { Daemon } from "../../lib/daemon.ts";
import { type Epoch, readEpochs, SECTOR_BYTES, type Write } from "./block-log.ts";

/** The images are sparse, so their size costs nothing. */
const IMAGE_BYTES = 1024 * 1024 * 1024;

/** The Debian packages that a `Disk` needs. */
export const DISK_PACKAGES: readonly string[] = [
  "btrfs-progs",
  "e2fsprogs",
  "qemu-system-common",
  "xfsprogs",
];

export interface FileSystem {
  readonly name: string;
  /** The options of `mkfs`, with spaces between them. */
  readonly mkfs: string;
  /** The offset of the block that has the superblock. */
  readonly superblock: number;
}

/** Without the last option, the kernel would write the tables of inodes during the recording. */
const MKFS_EXT4 = "-t ext4 -b 4096 -N 1024 -E lazy_itable_init=0";

export const FILE_SYSTEMS: readonly FileSystem[] = [
  { name: "ext4", mkfs: MKFS_EXT4, superblock: 0 },
  { name: "xfs", mkfs: "-t xfs", superblock: 0 },
  { name: "btrfs", mkfs: "-t btrfs", superblock: 64 * 1024 },
  { name: "ext4-fast-commit", mkfs: `${MKFS_EXT4} -O fast_commit`, superblock: 0 },
];

export class Disk {
  /** Not a `freshDir`, which would be removed at a signal while it has mounts. */
  readonly #dir: string = mkdtempSync(join(tmpdir(), "disk-"));
  /** The mount point, during the recording and after each cut. */
  readonly path: string = join(this.#dir, "mount");
  /** The empty file system, with all that `persist` was given. It is never mounted. */
  readonly #durable: string = join(this.#dir, "durable");
  readonly #copy: string = join(this.#dir, "copy");
  readonly #log: string = join(this.#dir, "log");

  constructor({ mkfs }: FileSystem) {
    mkdirSync(this.path);
    writeFileSync(this.#copy, "");
    truncateSync(this.#copy, IMAGE_BYTES);
    run(["mkfs", ...mkfs.split(" "), this.#copy]);
    run(["cp", "--sparse=always", this.#copy, this.#durable]);
  }

  /** The clock of a recording. qemu logs a flush before it reports the flush as complete. */
  get loggedBytes(): number {
    return statSync(this.#log).size;
  }

  /** Mounts the empty file system during `work`, and logs each write and flush of the kernel. */
  async record<T>(work: () => Promise<T>): Promise<{ result: T; epochs: Epoch[] }> {
    const device = join(this.#dir, "device");
    for (const file of [device, this.#log]) writeFileSync(file, "");
    const cache = { "no-flush": true };
    const blockdev = {
      driver: "blklogwrites",
      "node-name": "disk",
      file: { driver: "file", filename: this.#copy, cache },
      log: { driver: "file", filename: this.#log, cache },
      "log-sector-size": SECTOR_BYTES,
    };
    const fuse = { type: "fuse", id: "e", "node-name": "disk", mountpoint: device, writable: true };
    const args = ["--blockdev", JSON.stringify(blockdev), "--export", JSON.stringify(fuse)];
    const qemu = new Daemon("qemu-storage-daemon", args);
    await qemu.until(() => statSync(device).size > 0);
    const result = await this.#whileMounted(device, work);
    await qemu.stop();
    return { result, epochs: readEpochs(readFileSync(this.#log)) };
  }

  /** Adds writes that no later cut can lose. */
  persist(writes: readonly Write[]): void {
    apply(this.#durable, writes);
  }

  /** Mounts a copy of the disk during `work`, with all that is durable and these writes. */
  afterCut<T>(writes: readonly Write[], work: () => Promise<T>): Promise<T> {
    rmSync(this.#copy);
    run(["cp", "--sparse=always", this.#durable, this.#copy]);
    apply(this.#copy, writes);
    return this.#whileMounted(this.#copy, work);
  }

  remove(): void {
    rmSync(this.#dir, { recursive: true });
  }

  /** A rejection of `work` ends the suite, and so its processes and then its mounts. */
  async #whileMounted<T>(image: string, work: () => Promise<T>): Promise<T> {
    run(["mount", "-o", "loop,nodiscard", image, this.path]);
    const result = await work();
    run(["umount", this.path]);
    return result;
  }
}

function apply(image: string, writes: readonly Write[]): void {
  const fd = openSync(image, "r+");
  for (const { offset, bytes } of writes) writeSync(fd, bytes, 0, bytes.length, offset);
  closeSync(fd);
}

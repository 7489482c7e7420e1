import { constants } from "node:fs";
import type { FileIo } from "./file-io.ts";

const WRITABLE = constants.O_WRONLY | constants.O_RDWR;

/** A file call that has begun and not ended. It is the same object for as long as the call lasts. */
export interface OpenCall {
  /** The kind of call, such as `write`. */
  readonly doing: string;
  readonly path: string;
}

interface WrittenFile {
  readonly fd: number;
  /** The descriptor's inode number when it was last asked for. */
  inode?: bigint | undefined;
}

/**
 * Passes file calls on, and knows which of them are under way. A call cannot be cancelled, so this
 * is how a member learns that its disk hangs, and on which file. It also knows the open files, so
 * it can tell whether they still have their names, and close them for a member that has halted.
 */
export class WatchedIo implements FileIo {
  readonly #io: FileIo;
  readonly #paths = new Map<number, string>();
  /** The files that are open for writing, by the path that each should have now. */
  readonly #written = new Map<string, WrittenFile>();
  /** The calls in the order in which they began, with their results. */
  readonly #calls = new Map<OpenCall, Promise<unknown>>();
  /** Set once a path and its descriptor have shown the same inode. Not all file systems do that. */
  #hasStableInodes = false;
  #isFrozen = false;

  constructor(io: FileIo) {
    this.#io = io;
  }

  /** The call that has been under way for the longest time, if there is any. */
  get oldestCall(): OpenCall | undefined {
    return this.#calls.keys().next().value;
  }

  /**
   * The paths of open, writable files that another process has deleted, moved or replaced. Only
   * those for which `isNeeded` holds are checked. An I/O error does not count as a loss.
   */
  async lost(isNeeded: (path: string) => boolean): Promise<string[]> {
    const lost: string[] = [];
    for (const [path, file] of [...this.#written].filter(([name]) => isNeeded(name))) {
      const isLost = await this.#isLost(path, file);
      // The member itself may have closed or replaced the file meanwhile.
      if (isLost && this.#written.get(path) === file) lost.push(path);
    }
    return lost;
  }

  async #isLost(path: string, file: WrittenFile): Promise<boolean> {
    try {
      const named = await this.#io.inode?.(path);
      if (named !== file.inode) file.inode = await this.#io.inode?.(file.fd);
      this.#hasStableInodes ||= named === file.inode;
      return this.#hasStableInodes && named !== file.inode;
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      return code === "ENOENT" || code === "ENOTDIR";
    }
  }

  /**
   * Leaves the files as the death of the process would: later calls neither begin nor end, and
   * blocking ones throw.
   */
  freeze(): void {
    this.#isFrozen = true;
  }

  /** After `freeze`: waits for the calls under way, and closes all files, which frees their locks. */
  async closeAll(): Promise<void> {
    await Promise.allSettled(this.#calls.values());
    await Promise.allSettled([...this.#paths.keys()].map((fd) => this.#io.close(fd)));
  }

  async open(path: string, flags: number, mode?: number): Promise<number> {
    const fd = await this.#watch("open", path, () => this.#io.open(path, flags, mode));
    this.#paths.set(fd, path);
    if ((flags & WRITABLE) !== 0) this.#written.set(path, { fd });
    return fd;
  }

  close(fd: number): Promise<void> {
    const closing = this.#watch("close", fd, () => this.#io.close(fd));
    if (this.#isFrozen) return closing;
    this.#paths.delete(fd);
    for (const [path, file] of this.#written) if (file.fd === fd) this.#written.delete(path);
    return closing;
  }

  read(fd: number, bytes: Uint8Array, position: number): Promise<number> {
    return this.#watch("read", fd, () => this.#io.read(fd, bytes, position));
  }

  readSync(fd: number, bytes: Uint8Array, position: number): number {
    if (this.#isFrozen) throw new Error("the member has halted");
    return this.#io.readSync(fd, bytes, position);
  }

  write(fd: number, bytes: Uint8Array, position: number): Promise<number> {
    return this.#watch("write", fd, () => this.#io.write(fd, bytes, position));
  }

  writeSync(fd: number, bytes: Uint8Array, position: number): number {
    if (this.#isFrozen) throw new Error("the member has halted");
    return this.#io.writeSync?.(fd, bytes, position) ?? 0;
  }

  sync(fd: number): Promise<void> {
    return this.#watch("sync", fd, () => this.#io.sync(fd));
  }

  truncate(fd: number, length: number): Promise<void> {
    return this.#watch("truncate", fd, () => this.#io.truncate(fd, length));
  }

  size(fd: number): Promise<number> {
    return this.#watch("stat", fd, () => this.#io.size(fd));
  }

  async inode(file: string | number): Promise<bigint | undefined> {
    return this.#io.inode && this.#watch("stat", file, async () => this.#io.inode?.(file));
  }

  cacheRoomBytes(): number {
    return this.#io.cacheRoomBytes?.() ?? 0;
  }

  async rename(from: string, to: string): Promise<void> {
    const file = this.#written.get(from);
    this.#written.delete(from);
    this.#written.delete(to);
    await this.#watch("rename", from, () => this.#io.rename(from, to));
    for (const [fd, path] of this.#paths) if (path === from) this.#paths.set(fd, to);
    if (file !== undefined && this.#paths.get(file.fd) === to) this.#written.set(to, file);
  }

  unlink(path: string): Promise<void> {
    this.#written.delete(path);
    return this.#watch("remove", path, () => this.#io.unlink(path));
  }

  mkdir(path: string, mode: number): Promise<void> {
    return this.#watch("mkdir", path, () => this.#io.mkdir(path, mode));
  }

  readdir(path: string): Promise<string[]> {
    return this.#watch("list", path, () => this.#io.readdir(path));
  }

  #watch<T>(doing: string, file: number | string, begin: () => Promise<T>): Promise<T> {
    if (this.#isFrozen) return new Promise(() => {});
    const result = begin();
    const path = typeof file === "string" ? file : (this.#paths.get(file) ?? `descriptor ${file}`);
    const call = { doing, path };
    const forget = (): void => void this.#calls.delete(call);
    this.#calls.set(call, result);
    result.then(forget, forget);
    return result;
  }
}

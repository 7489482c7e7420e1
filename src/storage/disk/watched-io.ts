import type { FileIo } from "./file-io.ts";

/** A file call that has begun and not ended. It is the same object for as long as the call lasts. */
export interface OpenCall {
  /** The kind of call, such as `write`. */
  readonly doing: string;
  readonly path: string;
}

/**
 * Passes file calls on, and knows which of them are under way. A call cannot be cancelled, so this
 * is how a member learns that its disk hangs, and on which file.
 */
export class WatchedIo implements FileIo {
  readonly #io: FileIo;
  readonly #paths = new Map<number, string>();
  /** In the order in which they began. */
  readonly #calls = new Set<OpenCall>();

  constructor(io: FileIo) {
    this.#io = io;
  }

  /** The call that has been under way for the longest time, if there is any. */
  get oldestCall(): OpenCall | undefined {
    return this.#calls.values().next().value;
  }

  async open(path: string, flags: number, mode?: number): Promise<number> {
    const fd = await this.#watch("open", path, this.#io.open(path, flags, mode));
    this.#paths.set(fd, path);
    return fd;
  }

  close(fd: number): Promise<void> {
    const closing = this.#watch("close", fd, this.#io.close(fd));
    this.#paths.delete(fd);
    return closing;
  }

  read(fd: number, bytes: Uint8Array, position: number): Promise<number> {
    return this.#watch("read", fd, this.#io.read(fd, bytes, position));
  }

  readSync(fd: number, bytes: Uint8Array, position: number): number {
    return this.#io.readSync(fd, bytes, position);
  }

  write(fd: number, bytes: Uint8Array, position: number): Promise<number> {
    return this.#watch("write", fd, this.#io.write(fd, bytes, position));
  }

  writeSync(fd: number, bytes: Uint8Array, position: number): number {
    return this.#io.writeSync?.(fd, bytes, position) ?? 0;
  }

  sync(fd: number): Promise<void> {
    return this.#watch("sync", fd, this.#io.sync(fd));
  }

  truncate(fd: number, length: number): Promise<void> {
    return this.#watch("truncate", fd, this.#io.truncate(fd, length));
  }

  size(fd: number): Promise<number> {
    return this.#watch("stat", fd, this.#io.size(fd));
  }

  async rename(from: string, to: string): Promise<void> {
    await this.#watch("rename", from, this.#io.rename(from, to));
    for (const [fd, path] of this.#paths) if (path === from) this.#paths.set(fd, to);
  }

  unlink(path: string): Promise<void> {
    return this.#watch("remove", path, this.#io.unlink(path));
  }

  mkdir(path: string, mode: number): Promise<void> {
    return this.#watch("mkdir", path, this.#io.mkdir(path, mode));
  }

  readdir(path: string): Promise<string[]> {
    return this.#watch("list", path, this.#io.readdir(path));
  }

  #watch<T>(doing: string, file: number | string, result: Promise<T>): Promise<T> {
    const path = typeof file === "string" ? file : (this.#paths.get(file) ?? `descriptor ${file}`);
    const call = { doing, path };
    const forget = (): void => void this.#calls.delete(call);
    this.#calls.add(call);
    result.then(forget, forget);
    return result;
  }
}

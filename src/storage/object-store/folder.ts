import { randomUUID } from "node:crypto";
import { createReadStream } from "node:fs";
import { open, readdir, rename, rmdir, stat, unlink, writeFile } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { type SystemError, systemErrorText } from "../../common/base/index.ts";
import { makeDirectoriesInPool } from "../../common/files/index.ts";
import type { Chunks } from "./byte-stream.ts";
import { type ObjectStore, type StoredObject, StoreError, type StoreProblem } from "./store.ts";

/** The end of the name of a file that is still being written. */
const UNFINISHED = ".unfinished";
const CHUNK_BYTES = 256 * 1024;
/** A share that hangs holds so many threads of the pool. */
const STATS_AT_ONCE = 8;

const PROBLEMS: Readonly<Record<string, StoreProblem>> = {
  ENOSPC: "full",
  EDQUOT: "full",
  EFBIG: "full",
  EACCES: "refused",
  EPERM: "refused",
  EROFS: "refused",
  ENOTDIR: "refused",
};

/** Objects as files that only their owner may read. The first `put` makes the folder. */
export class FolderStore implements ObjectStore {
  readonly url: string;

  constructor(path: string) {
    this.url = resolve(path);
  }

  async put(name: string, body: Chunks, signal?: AbortSignal): Promise<void> {
    const path = join(this.url, name);
    const part = `${path}.${randomUUID()}${UNFINISHED}`;
    try {
      const topmost = (await makeDirectoriesInPool(dirname(path), 0o700)) ?? path;
      // A new directory survives a power cut only if its parent is synced.
      for (let made = dirname(path); made.length >= topmost.length; made = dirname(made)) {
        await syncDirectory(dirname(made));
      }
      await writeFile(part, body, { mode: 0o600, flag: "wx", flush: true, signal });
      await rename(part, path);
      await syncDirectory(dirname(path));
    } catch (error) {
      await unlink(part).catch(() => {});
      signal?.throwIfAborted();
      throw explained(error, `cannot write ${path}`);
    }
  }

  async *get(name: string, signal?: AbortSignal): Chunks {
    const path = join(this.url, name);
    try {
      signal?.throwIfAborted();
      yield* createReadStream(path, { highWaterMark: CHUNK_BYTES, signal });
    } catch (error) {
      signal?.throwIfAborted();
      if (isAbsent(error)) throw new StoreError("missing", `${path} is missing`);
      throw explained(error, `cannot read ${path}`);
    }
  }

  async sizeOf(name: string, signal?: AbortSignal): Promise<number | undefined> {
    const path = join(this.url, name);
    signal?.throwIfAborted();
    const stats = await stat(path).catch((error: unknown) => {
      if (!isAbsent(error)) throw explained(error, `cannot read ${path}`);
    });
    return stats?.isFile() ? stats.size : undefined;
  }

  async *list(prefix: string, signal?: AbortSignal): AsyncIterable<StoredObject> {
    for await (const { name, bytes } of this.#files("", prefix, signal)) {
      if (!name.endsWith(UNFINISHED)) yield { name, bytes };
    }
  }

  async delete(names: readonly string[], signal?: AbortSignal): Promise<void> {
    for (const name of names) {
      signal?.throwIfAborted();
      const path = join(this.url, name);
      await unlink(path).catch((error: unknown) => {
        if (!isAbsent(error)) throw explained(error, `cannot delete ${path}`);
      });
    }
    for (const folder of new Set(names.map((name) => dirname(name)))) {
      await this.#removeIfEmpty(folder);
    }
  }

  async sweep(prefix: string, beforeMs: number, signal?: AbortSignal): Promise<void> {
    const stale: string[] = [];
    for await (const { name, changedMs } of this.#files("", prefix, signal)) {
      if (name.endsWith(UNFINISHED) && changedMs < beforeMs) stale.push(name);
    }
    await this.delete(stale, signal);
  }

  /** `folder` is empty or ends with a slash. What another process deletes meanwhile is left out. */
  async *#files(folder: string, prefix: string, signal?: AbortSignal): AsyncIterable<ListedFile> {
    const failed = (error: unknown): undefined => {
      if (!isAbsent(error)) throw explained(error, `cannot list ${this.url}`);
    };
    const names = ((await readdir(join(this.url, folder)).catch(failed)) ?? [])
      .map((name) => folder + name)
      .filter((name) => name.startsWith(prefix) || prefix.startsWith(`${name}/`));
    for (let at = 0; at < names.length; at += STATS_AT_ONCE) {
      signal?.throwIfAborted();
      const some = names.slice(at, at + STATS_AT_ONCE);
      const all = await Promise.all(some.map((name) => stat(join(this.url, name)).catch(failed)));
      for (const [i, stats] of all.entries()) {
        const name = some[i]!;
        if (stats?.isDirectory()) yield* this.#files(`${name}/`, prefix, signal);
        else if (stats?.isFile() && name.startsWith(prefix)) {
          yield { name, bytes: stats.size, changedMs: stats.mtimeMs };
        }
      }
    }
  }

  async #removeIfEmpty(folder: string): Promise<void> {
    try {
      for (let left = folder; left !== "."; left = dirname(left)) await rmdir(join(this.url, left));
    } catch {
      // The folder has other files, or is gone already.
    }
  }
}

interface ListedFile extends StoredObject {
  readonly changedMs: number;
}

async function syncDirectory(path: string): Promise<void> {
  const directory = await open(path, "r");
  await directory.sync().finally(() => directory.close());
}

const isAbsent = (error: unknown): boolean => (error as SystemError).code === "ENOENT";

/** Turns an error of the system into a `StoreError`, and leaves others as they are. */
function explained(error: unknown, what: string): unknown {
  const { code = "", syscall } = error as SystemError;
  if (syscall === undefined) return error;
  const problem = PROBLEMS[code] ?? "unavailable";
  const hint = problem === "full" ? "the destination is full: " : "";
  return new StoreError(problem, `${what}: ${hint}${systemErrorText(error as SystemError)}`);
}

import { randomUUID } from "node:crypto";
import { createReadStream } from "node:fs";
import { mkdir, open, readdir, rename, rmdir, stat, unlink } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { type SystemError, systemErrorText } from "../../common/base/index.ts";
import {
  type BlockSink,
  BlockWriter,
  fileSink,
  makeDirectoriesInPool,
  syncFolderOf,
} from "../../common/files/index.ts";
import { retryWhileInUse } from "../../common/system/index.ts";
import type { Chunks } from "./byte-stream.ts";
import { FileCalls } from "./file-calls.ts";
import {
  FILE_MODE,
  FOLDER_MODE,
  handOver,
  handOverFolder,
  looksUnreadable,
} from "./file-owners.ts";
import { lookAt, type FolderLocation, unlessAbsent } from "./mount.ts";
import { type ObjectStore, type StoredObject, StoreError, type StoreProblem } from "./store.ts";

/** The end of the name of a file that is still being written. */
const UNFINISHED = ".unfinished";
const CHUNK_BYTES = 256 * 1024;
/** The `stat` calls in flight. A hung network share blocks this many threads of the pool. */
const STATS_AT_ONCE = 8;
/** A file is synced in steps of this size, so that no sync on a slow share exceeds the timeout. */
const SYNC_BYTES = 8 * 1024 * 1024;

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
  readonly #calls: FileCalls;
  #seen: FolderLocation | undefined;

  constructor(path: string) {
    this.url = resolve(path);
    this.#calls = new FileCalls(this.url);
  }

  async put(name: string, body: Chunks, signal?: AbortSignal): Promise<void> {
    const path = join(this.url, name);
    try {
      if (!(await this.#isThere(signal))) {
        await this.#calls.wait(makeRoot(this.url), signal);
        await this.#isThere(signal);
      }
      await this.#calls.wait(makeBelow(this.url, dirname(name)), signal);
      const bytes = await this.#write(path, body, signal);
      await this.#calls.wait(syncFolderOf(path), signal);
      if ((await this.sizeOf(name, signal)) !== bytes) {
        throw new StoreError("unavailable", `cannot write ${path}: the file system has lost bytes`);
      }
    } catch (error) {
      throw explained(error, `cannot write ${path}`);
    }
  }

  /** Writes a temporary file, syncs it, and renames it to `path`. Resolves with the file's size. */
  async #write(path: string, body: Chunks, signal?: AbortSignal): Promise<number> {
    const part = `${path}.${randomUUID()}${UNFINISHED}`;
    const opening = open(part, "wx", FILE_MODE);
    try {
      const file = await this.#calls.wait(opening, signal);
      await this.#calls.wait(handOver(file, part, FILE_MODE), signal);
      const sink = fileSink(file);
      const timed: BlockSink = {
        write: (block, offset) => this.#calls.wait(sink.write(block, offset), signal),
        sync: () => this.#calls.wait(sink.sync(), signal),
      };
      const writer = new BlockWriter(timed, { syncBytes: SYNC_BYTES });
      for await (const chunk of body) {
        signal?.throwIfAborted();
        await writer.write(chunk);
      }
      await writer.flush();
      await this.#calls.wait(file.sync(), signal);
      await this.#calls.wait(file.close(), signal);
      await this.#calls.wait(
        retryWhileInUse(() => rename(part, path)),
        signal,
      );
      return writer.sizeBytes;
    } catch (error) {
      const removal = opening.then((file) => file.close().finally(() => unlink(part)));
      await this.#calls.waitBriefly(removal);
      throw error;
    }
  }

  async *get(name: string, signal?: AbortSignal): Chunks {
    const path = join(this.url, name);
    try {
      this.#calls.admit();
      yield* this.#read(path, signal);
    } catch (error) {
      const isMissing = (error as SystemError).code === "ENOENT";
      if (isMissing && (await this.sizeOf(name, signal)) === undefined) {
        throw new StoreError("missing", `${path} is missing`);
      }
      throw explained(error, `cannot read ${path}`);
    }
  }

  async peek(name: string, signal?: AbortSignal): Promise<void> {
    for await (const _ of this.get(name, signal)) return;
  }

  async *#read(path: string, signal?: AbortSignal): Chunks {
    const stream = createReadStream(path, { highWaterMark: CHUNK_BYTES });
    const chunks = stream[Symbol.asyncIterator]();
    try {
      for (;;) {
        const next = await this.#calls.wait(chunks.next(), signal);
        if (next.done === true) return;
        yield next.value;
      }
    } finally {
      stream.destroy();
    }
  }

  async sizeOf(name: string, signal?: AbortSignal): Promise<number | undefined> {
    const path = join(this.url, name);
    try {
      this.#calls.admit();
      const stats = await this.#calls.wait(stat(path).catch(unlessAbsent), signal);
      return (await this.#isThere(signal)) && stats?.isFile() ? stats.size : undefined;
    } catch (error) {
      throw explained(error, `cannot read ${path}`);
    }
  }

  async *list(
    prefix: string,
    signal?: AbortSignal,
    after = "",
    onRefusal?: Search["onRefusal"],
  ): AsyncIterable<StoredObject> {
    for await (const file of this.#files({ prefix, after, signal, onRefusal })) {
      if (!file.name.endsWith(UNFINISHED)) yield file;
    }
  }

  async delete(names: readonly string[], signal?: AbortSignal): Promise<void> {
    await this.#isThere(signal).catch((error: unknown) => {
      throw explained(error, `cannot delete in ${this.url}`);
    });
    let refusal: StoreError | undefined;
    for (const name of names) {
      signal?.throwIfAborted();
      const path = join(this.url, name);
      await this.#calls.wait(unlink(path).catch(unlessAbsent), signal).catch((error: unknown) => {
        const failure = explained(error, `cannot delete ${path}`);
        if (!(failure instanceof StoreError && failure.problem === "refused")) throw failure;
        refusal ??= failure;
      });
    }
    for (const folder of new Set(names.map((name) => dirname(name)))) {
      await this.#calls.wait(removeIfEmpty(this.url, folder), signal);
    }
    if (refusal !== undefined) throw refusal;
  }

  async sweep(prefix: string, beforeMs: number, signal?: AbortSignal): Promise<void> {
    const stale: string[] = [];
    const search = { prefix, after: "", signal, onRefusal: (): void => {} };
    for await (const { name, storedMs } of this.#files(search)) {
      if (name.endsWith(UNFINISHED) && storedMs < beforeMs) stale.push(name);
    }
    await this.delete(stale, signal);
  }

  async *#files(search: Search): AsyncIterable<ListedFile> {
    try {
      if (await this.#isThere(search.signal)) yield* this.#filesIn("", search);
      // Check again: if the share was unmounted meanwhile, the listing is incomplete.
      await this.#isThere(search.signal);
    } catch (error) {
      throw explained(error, `cannot list ${this.url}`);
    }
  }

  /**
   * Yields the files below `folder`, at any depth, that match the search. `folder` is "" or a
   * relative path that ends with a slash. Files that another process deletes meanwhile are left
   * out.
   */
  async *#filesIn(folder: string, search: Search): AsyncIterable<ListedFile> {
    const { prefix, after, signal } = search;
    const isWanted = (name: string): boolean => name.startsWith(prefix) && name > after;
    const mayHold = (path: string): boolean =>
      (path.startsWith(prefix) || prefix.startsWith(path)) &&
      (path > after || after.startsWith(path));
    const reading = readdir(join(this.url, folder)).catch(unlessAbsent);
    const names = ((await this.#calls.wait(reading, signal)) ?? [])
      .map((name) => folder + name)
      .filter((name) => isWanted(name) || mayHold(`${name}/`));
    for (let at = 0; at < names.length; at += STATS_AT_ONCE) {
      const some = names.slice(at, at + STATS_AT_ONCE);
      const stating = some.map((name) => stat(join(this.url, name)).catch(unlessAbsent));
      for (const [i, stats] of (await this.#calls.wait(Promise.all(stating), signal)).entries()) {
        const name = some[i]!;
        if (stats?.isDirectory()) yield* this.#filesInSubfolder(name, stats.uid, search);
        else if (stats?.isFile() && isWanted(name)) {
          const { size: bytes, mtimeMs: storedMs } = stats;
          yield { name, bytes, storedMs, looksUnreadable: looksUnreadable(stats) };
        }
      }
    }
  }

  async *#filesInSubfolder(name: string, uid: number, search: Search): AsyncIterable<ListedFile> {
    try {
      yield* this.#filesIn(`${name}/`, search);
    } catch (error) {
      if ((error as SystemError).code !== "EACCES") throw error;
      const what = `cannot list ${join(this.url, name)}: permission denied`;
      const advice = `it belongs to the user ${uid}; "chown -R" gives it to the user of the backup`;
      const refusal = new StoreError("refused", `${what} (${advice})`);
      if (search.onRefusal === undefined) throw refusal;
      search.onRefusal(refusal);
    }
  }

  /**
   * Whether the folder exists. False means that the caller may create it. Throws a `StoreError`
   * if the folder was seen earlier and its share is now unmounted, or while too many calls hang. A
   * share that was unmounted from the start looks like a missing folder.
   */
  async #isThere(signal?: AbortSignal): Promise<boolean> {
    this.#calls.admit();
    const status = await this.#calls.wait(lookAt(this.url, this.#seen), signal);
    if (status.kind === "there") this.#seen = status.place;
    if (status.kind !== "unmounted") return status.kind === "there";
    const advice = "mount its share again, or restart to begin a new backup there";
    throw new StoreError("unavailable", `the folder ${this.url} has vanished: ${advice}`);
  }
}

interface Search {
  readonly prefix: string;
  readonly after: string;
  readonly signal: AbortSignal | undefined;
  readonly onRefusal: ((error: StoreError) => void) | undefined;
}

interface ListedFile extends StoredObject {
  readonly storedMs: number;
}

async function makeRoot(root: string): Promise<void> {
  const topmost = (await makeDirectoriesInPool(root, FOLDER_MODE)) ?? root;
  // A new directory survives a power cut only if its parent is synced.
  for (let made = root; made.length >= topmost.length; made = dirname(made)) {
    await syncFolderOf(made);
  }
}

/**
 * Creates `folder` under `root`, but never `root`, whose share may have been unmounted just now.
 */
async function makeBelow(root: string, folder: string): Promise<void> {
  const path = join(root, folder);
  if (folder === "." || (await stat(path).catch(unlessAbsent)) !== undefined) return;
  await makeBelow(root, dirname(folder));
  await mkdir(path, { mode: FOLDER_MODE }).then(
    () => handOverFolder(path),
    (error: SystemError) => {
      if (error.code !== "EEXIST") throw error;
    },
  );
  await syncFolderOf(path);
}

async function removeIfEmpty(root: string, folder: string): Promise<void> {
  try {
    for (let left = folder; left !== "."; left = dirname(left)) await rmdir(join(root, left));
  } catch {
    // The folder has other files, or is gone already.
  }
}

/** Turns an error of the system into a `StoreError`, and leaves others as they are. */
function explained(error: unknown, what: string): unknown {
  const { code = "", syscall } = (error ?? {}) as SystemError;
  if (syscall === undefined) return error;
  const problem = PROBLEMS[code] ?? "unavailable";
  const hint = problem === "full" ? "the destination is full: " : "";
  return new StoreError(problem, `${what}: ${hint}${systemErrorText(error as SystemError)}`, code);
}

/** Reads the states of names in a target. It follows no link, and reads no unchanged file again. */
import {
  lstat as lstatWithCallback,
  lstatSync,
  readFile as readWithCallback,
  type Stats,
} from "node:fs";
import * as fs from "node:fs/promises";
import { promisify } from "node:util";
import { eachInSlices } from "../../common/timers/index.ts";
import { ifMissing, inBatches } from "./calls.ts";
import {
  ABSENT,
  type FileState,
  isSamePermissions,
  type Permissions,
  type Present,
} from "./file-state.ts";
import { pathOf, type Place } from "./place.ts";
import { isSameBytes, parentOf, ROOT, type Tree } from "./tree.ts";

/** The coarsest clock of a file system. A write within one tick can leave the times as they were. */
const CLOCK_TICK_MS = 2_000;
/** With more files than this, the calls on them cost more than all else that a change does. */
const FEW_FILES = 200;
/** The `f_type` of ext4, XFS, Btrfs, ZFS, tmpfs and overlayfs, from statfs(2). */
const LOCAL_TYPES = new Set([0xef53, 0x58465342, 0x9123683e, 0x2fc12fc1, 0x01021994, 0x794c7630]);

/** These take half the CPU time of the calls in `fs/promises`. */
const lstat = promisify(lstatWithCallback);
const readFile = promisify(readWithCallback);

/** What changes with each write of a file. */
type Stamp = Pick<Stats, "ino" | "size" | "mtimeMs" | "ctimeMs">;

interface Seen {
  readonly state: Extract<FileState, Present>;
  readonly dev: number;
  /** Undefined for a folder, and for a file so new that a write might not change its stamp. */
  stamp: Stamp | undefined;
}

export class Scanner {
  readonly #seen = new Map<string, Seen>();

  /**
   * The states of these names and of the folders above them. A name below anything but a folder is
   * absent. A file with the bytes of `expected` shares that array, to save memory. Never rejects.
   */
  async scan(
    place: Place,
    names: Iterable<string>,
    expected?: Tree,
  ): Promise<Map<string, FileState>> {
    const states = new Map<string, FileState>();
    const looks = new Map<string, Promise<FileState>>();
    const lookOnce = (name: string): Promise<FileState> => looks.getOrInsertComputed(name, look);
    const look = async (name: string): Promise<FileState> => {
      const isInFolder = name === ROOT || (await lookOnce(parentOf(name))).kind === "folder";
      const state = isInFolder
        ? await this.#stateOf(place, name, expected).catch(unreadable)
        : this.#absent(name);
      states.set(name, state);
      return state;
    };
    const all = [...names];
    await this.#eachKnown(place, all, lookOnce, (name, seen, stats) => {
      if (isSameStamp(seen.stamp, stats)) states.set(name, seen.state);
    });
    const others = all.filter((name) => !states.has(name));
    await inBatches(others, lookOnce);
    return states;
  }

  /**
   * Call this after the agent has made and removed hard links to the files. That changes only their
   * `ctime`, and is no reason to read them all again. Never rejects.
   */
  async forgiveLinks(place: Place): Promise<void> {
    const stateOf = (name: string): Promise<FileState> =>
      this.#stateOf(place, name, undefined).catch(unreadable);
    await this.#eachKnown(place, [...this.#seen.keys()], stateOf, (_name, seen, stats) => {
      const stamp = { ...seen.stamp!, ctimeMs: stats.ctimeMs };
      const isSame = isSamePermissions(seen.state.permissions, permissionsIn(stats));
      if (isSame && isSameStamp(stamp, stats)) seen.stamp = stamp;
    });
  }

  /** Call this for a name that the target has lost, so that its bytes leave the memory. */
  forget(name: string): void {
    this.#seen.delete(name);
  }

  /**
   * In a large folder, calls `take` for each file that has been read before, with its present stats.
   *
   * These calls are synchronous, which takes a third of the CPU time, and less on a busy machine.
   * They do not stall the agent, provided that the kernel still has the inodes which it has just
   * given, and that no server is asked. So only folders on the target's local file system count.
   */
  async #eachKnown(
    place: Place,
    names: readonly string[],
    look: (folder: string) => Promise<FileState>,
    take: (name: string, seen: Seen, stats: Stats) => void,
  ): Promise<void> {
    if (names.length <= FEW_FILES) return;
    const { type } = await fs.statfs(place.root).catch(() => ({ type: 0 }));
    if (!LOCAL_TYPES.has(type) || (await look(ROOT)).kind !== "folder") return;
    const byFolder = new Map<string, string[]>();
    await eachInSlices(names, (name) => {
      if (this.#seen.get(name)?.stamp)
        byFolder.getOrInsertComputed(parentOf(name), () => []).push(name);
    });
    await inBatches([...byFolder.keys()], async (folder) => {
      const isFolder = (await look(folder)).kind === "folder";
      if (!isFolder || this.#seen.get(folder)?.dev !== this.#seen.get(ROOT)?.dev)
        byFolder.delete(folder);
    });
    await eachInSlices(
      byFolder.values().flatMap((files) => files),
      (name) => {
        const seen = this.#seen.get(name);
        const stats = statsNow(`${place.root}/${name}`);
        if (seen?.stamp && stats) take(name, seen, stats);
      },
    );
  }

  async #stateOf(place: Place, name: string, expected: Tree | undefined): Promise<FileState> {
    const path = pathOf(place, name);
    const stats = await lstat(path).catch(ifMissing);
    if (stats === undefined) return this.#absent(name);
    if (stats.isSymbolicLink()) return linkAt(path);
    const permissions = permissionsIn(stats);
    if (stats.isDirectory()) return this.#note(name, { kind: "folder", permissions }, stats);
    if (!stats.isFile()) return { kind: "other" };
    const seen = this.#seen.get(name);
    if (seen !== undefined && isSameStamp(seen.stamp, stats)) return seen.state;
    const isSettled = stats.ctimeMs < Date.now() - CLOCK_TICK_MS;
    const read = { bytes: await readFile(path) };
    const wanted = expected?.files.get(name);
    const { bytes } = wanted !== undefined && isSameBytes(read, wanted) ? wanted : read;
    return this.#note(name, { kind: "file", permissions, bytes }, stats, { isSettled });
  }

  #note(name: string, state: Seen["state"], stats: Stats, { isSettled = false } = {}): FileState {
    const { dev, ino, size, mtimeMs, ctimeMs } = stats;
    const stamp = isSettled ? { ino, size, mtimeMs, ctimeMs } : undefined;
    this.#seen.set(name, { state, dev, stamp });
    return state;
  }

  #absent(name: string): FileState {
    const last = this.#seen.get(name)?.state;
    return last === undefined ? ABSENT : { kind: "absent", last };
  }
}

function isSameStamp(a: Stamp | undefined, b: Stamp): boolean {
  return (
    a?.ino === b.ino && a.size === b.size && a.mtimeMs === b.mtimeMs && a.ctimeMs === b.ctimeMs
  );
}

/** Undefined for any error, which the slower look at that name then finds again. */
function statsNow(path: string): Stats | undefined {
  try {
    return lstatSync(path);
  } catch {
    return undefined;
  }
}

function unreadable(error: NodeJS.ErrnoException): FileState {
  return error.code === "ENOENT" ? ABSENT : { kind: "other", error };
}

async function linkAt(path: string): Promise<FileState> {
  const behind = await fs.stat(path).catch(() => undefined);
  const permissions = behind?.isFile()
    ? { ...permissionsIn(behind), mode: behind.mode & 0o777 }
    : undefined;
  return { kind: "link", text: await fs.readlink(path), permissions };
}

export function permissionsIn({ mode, uid, gid }: Stats): Permissions {
  return { mode: mode & 0o7777, uid, gid };
}

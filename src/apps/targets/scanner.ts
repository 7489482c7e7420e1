/** Reads the states of names in a target. It follows no link, and reads no unchanged file again. */
import { lstat as lstatWithCallback, readFile as readWithCallback, type Stats } from "node:fs";
import * as fs from "node:fs/promises";
import { promisify } from "node:util";
import { ifMissing, inBatches } from "./calls.ts";
import { ABSENT, type FileState, type Permissions, type Present } from "./file-state.ts";
import { pathOf, type Place } from "./place.ts";
import { isSameBytes, parentOf, ROOT, type Tree } from "./tree.ts";

/** The coarsest clock of a file system. A write within one tick can leave the times as they were. */
const CLOCK_TICK_MS = 2_000;

/** These take half the CPU time of the calls in `fs/promises`. */
const lstat = promisify(lstatWithCallback);
const readFile = promisify(readWithCallback);

interface Seen {
  readonly state: Extract<FileState, Present>;
  /** Changes with each write of the file. Undefined if a write might not change it. */
  readonly stamp: string | undefined;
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
    await inBatches(names, lookOnce);
    return states;
  }

  /** Call this for a name that the target has lost, so that its bytes leave the memory. */
  forget(name: string): void {
    this.#seen.delete(name);
  }

  async #stateOf(place: Place, name: string, expected: Tree | undefined): Promise<FileState> {
    const path = pathOf(place, name);
    const stats = await lstat(path).catch(ifMissing);
    if (stats === undefined) return this.#absent(name);
    if (stats.isSymbolicLink()) return linkAt(path);
    const permissions = permissionsIn(stats);
    if (stats.isDirectory()) return this.#note(name, { kind: "folder", permissions }, undefined);
    if (!stats.isFile()) return { kind: "other" };
    const stamp = `${stats.ino} ${stats.size} ${stats.mtimeMs} ${stats.ctimeMs}`;
    const seen = this.#seen.get(name);
    if (seen?.stamp === stamp) return seen.state;
    const isSettled = stats.ctimeMs < Date.now() - CLOCK_TICK_MS;
    const read = { bytes: await readFile(path) };
    const wanted = expected?.files.get(name);
    const { bytes } = wanted !== undefined && isSameBytes(read, wanted) ? wanted : read;
    return this.#note(name, { kind: "file", permissions, bytes }, isSettled ? stamp : undefined);
  }

  #note(name: string, state: Seen["state"], stamp: string | undefined): FileState {
    this.#seen.set(name, { state, stamp });
    return state;
  }

  #absent(name: string): FileState {
    const last = this.#seen.get(name)?.state;
    return last === undefined ? ABSENT : { kind: "absent", last };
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

/**
 * Finds out whether another agent writes the same file.
 *
 * An agent makes a marker for the target, and makes it anew whenever it finds that of another
 * agent. So an agent that is alone only reads, and two agents keep replacing each other's marker.
 * The marker of a killed agent needs no cleanup. A lock or a named socket would not do, because a
 * user who may not write the target could hold it, and so make a deployment fail.
 *
 * There are two such markers, since two agents may share only their state directory, as under
 * systemd's PrivateTmp, or only the directory for temporary files.
 */
import { hash } from "node:crypto";
import * as fs from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ifMissing } from "./calls.ts";
import { placeOf, type TargetSpec } from "./place.ts";
import { ownFolderIn } from "./state-dir.ts";
import { StateFolder } from "./state-folder.ts";

/** A file is shared if a marker was replaced before `REPLACED_MIN` of the last `LOOKS` looks. */
const LOOKS = 4;
/** A single replacement may come from a SIGHUP, or from a tool that copies the folder. */
const REPLACED_MIN = 2;
/** How far in the past the random time of a marker may be. */
const STAMP_SECONDS = 365 * 24 * 3600;

/** One agent's claim to one file. It keeps nobody from writing. */
export class Claim {
  /** Whether a second agent fails the file's report. Only such a file gets a first marker. */
  readonly isStrict: boolean;
  readonly #spec: TargetSpec;
  readonly #state: StateFolder;
  /** The times of the markers that this agent has made, by their paths. */
  #stamps = new Map<string, number | undefined>();
  #wasReplaced: readonly boolean[] = [];

  constructor(spec: TargetSpec, { isStrict }: Pick<Claim, "isStrict">) {
    this.#spec = spec;
    this.#state = new StateFolder(spec);
    this.isStrict = isStrict;
  }

  get isShared(): boolean {
    return this.#wasReplaced.filter(Boolean).length >= REPLACED_MIN;
  }

  /** Call this regularly. It never rejects, since the next write reports an unusable folder. */
  async renew(): Promise<void> {
    const before = this.#stamps;
    this.#stamps = new Map();
    const takings = [this.#state.pathOf("claim"), this.#temporaryMarker()].map((path) =>
      path.then((one) => this.#take(one, before.get(one))).catch(() => false),
    );
    const wasReplaced = (await Promise.all(takings)).includes(true);
    this.#wasReplaced = [...this.#wasReplaced, wasReplaced].slice(-LOOKS);
  }

  /** Resolves with whether somebody has replaced this agent's marker, whose time was `own`. */
  async #take(path: string, own: number | undefined): Promise<boolean> {
    const found = (await fs.lstat(path).catch(ifMissing))?.mtimeMs;
    const isLeft = found === undefined ? !this.isStrict : found === own;
    this.#stamps.set(path, isLeft ? own : await remark(path).catch(() => undefined));
    return !isLeft && own !== undefined && found !== undefined;
  }

  /** The same path may name other files in another mount namespace, so the inode counts too. */
  async #temporaryMarker(): Promise<string> {
    const place = await placeOf(this.#spec);
    const { dev, ino } = await fs.stat(place.root);
    const folder = await ownFolderIn(tmpdir());
    if (folder === undefined) throw new Error("there is no folder for temporary files");
    return join(folder, `claim-${hash("sha256", JSON.stringify([place, dev, ino])).slice(0, 32)}`);
  }
}

/**
 * Makes a marker anew, and resolves with its time. That time is random, because two markers can get
 * the same inode within one tick of the file system's clock.
 */
async function remark(path: string): Promise<number> {
  await fs.rm(path, { force: true });
  await using file = await fs.open(path, "wx", 0o600);
  // Every file system keeps even seconds, so none can round the time after it was read here.
  const seconds = 2 * Math.floor((Date.now() / 1000 - Math.random() * STAMP_SECONDS) / 2);
  await file.utimes(seconds, seconds);
  return (await file.stat()).mtimeMs;
}

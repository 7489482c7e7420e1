/**
 * The agent's own files for one target, in `STATE-DIR/targets/NAME-HASH/`:
 *
 *   manifest       what the agent answers for in the target (`manifest.ts`)
 *   next           the manifest that a replacement brings
 *   old            the patch that undoes a replacement
 *   undo           empty; while any target of a group has it, `old` is valid and `next` is not
 *   reload         empty; it exists from before a rename until the program has been reloaded
 *   claim          empty; its time tells which agent has made it (`claim.ts`)
 *   services       the last lists of a template's services
 *   check-RANDOM/  the copy that a check sees
 *
 * The first three have the line `{"version": 2}`, and then a line of JSON for each name.
 */
import { hash } from "node:crypto";
import * as fs from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import { quoteText } from "../../common/base/index.ts";
import { readFileInTime, replacePrivateFile, syncFolderOf } from "../../common/files/index.ts";
import { eachInSlices } from "../../common/timers/index.ts";
import { ifMissing, makeFolders, removeAll } from "./calls.ts";
import type { TargetSpec } from "./place.ts";
import { defaultStateDir, STATE_MODE, targetsIn } from "./state-dir.ts";
import { fileNameProblem, ROOT } from "./tree.ts";

const VERSION = 2;
/** Lines are written in pieces of about this many characters. */
const PIECE_LENGTH = 32_768;

export type Mark = "undo" | "reload";
export type List = "manifest" | "next" | "old";

type Owner = Pick<TargetSpec, "path" | "isFolder" | "stateDir">;

/** All methods reject with the system's error. */
export class StateFolder {
  readonly #spec: Owner;
  #dir: string | undefined;
  #targets: string | undefined;

  constructor(spec: Owner) {
    this.#spec = spec;
    this.#dir = spec.stateDir;
  }

  /** The agent's directory, which has the folders of all targets. */
  async dir(): Promise<string> {
    return (this.#dir ??= await defaultStateDir());
  }

  /** The path of one of the files above, or of the folder itself. Makes nothing. */
  async pathOf(name: List | Mark | "claim" | "services" | "" = ""): Promise<string> {
    const target = resolve(this.#spec.path);
    // The names of a folder must not be taken for those of a file that later has its path.
    const id = hash("sha256", this.#spec.isFolder ? `${target}/` : target).slice(0, 16);
    this.#targets ??= await targetsIn(await this.dir());
    return join(this.#targets, `${basename(target).slice(0, 40)}-${id}`, name);
  }

  /** Makes the folder if it is missing, and resolves with its path. */
  async make(): Promise<string> {
    const folder = await this.pathOf();
    if ((await fs.stat(folder).catch(ifMissing)) !== undefined) return folder;
    await makeFolders(folder, STATE_MODE);
    await syncFolderOf(folder);
    await syncFolderOf(join(folder, ".."));
    return folder;
  }

  /** Removes the check's copy and the unfinished files of a killed agent. */
  async removeLeftovers(): Promise<void> {
    const folder = await this.pathOf();
    const names = (await fs.readdir(folder).catch(ifMissing)) ?? [];
    for (const name of names) if (/^check-|\./.test(name)) await removeAll(join(folder, name));
  }

  /** A text that changes whenever the file is replaced; undefined if there is no such file. */
  async stampOf(name: List | Mark): Promise<string | undefined> {
    const stats = await fs.stat(await this.pathOf(name)).catch(ifMissing);
    return stats && `${stats.ino} ${stats.size} ${stats.mtimeMs}`;
  }

  async has(name: List | Mark): Promise<boolean> {
    return (await this.stampOf(name)) !== undefined;
  }

  async mark(name: Mark): Promise<void> {
    await this.make();
    const path = await this.pathOf(name);
    if (!(await this.has(name))) await fs.writeFile(path, "", { flag: "wx", mode: 0o600 });
    await syncFolderOf(path);
  }

  async remove(name: List | Mark): Promise<void> {
    if (!(await this.has(name))) return;
    const path = await this.pathOf(name);
    await fs.rm(path, { force: true });
    await syncFolderOf(path);
  }

  async rename(from: List, to: List): Promise<void> {
    await fs.rename(await this.pathOf(from), await this.pathOf(to));
    await syncFolderOf(await this.pathOf(to));
  }

  async write(name: List, lines: Iterable<{ readonly name: string }>): Promise<void> {
    await this.make();
    const path = await this.pathOf(name);
    await replacePrivateFile(path, piecesOf(lines));
    await syncFolderOf(path);
  }

  /** Rejects unless the list is whole and of this version: a guess could remove the wrong files. */
  async read<Line extends { readonly name: string }>(
    name: List,
    take: (line: Line) => void,
  ): Promise<void> {
    const path = await this.pathOf(name);
    const lines = linesIn(await fs.readFile(path));
    try {
      if (JSON.parse(lines.next().value ?? "").version !== VERSION) throw new TypeError();
      await eachInSlices(lines, (text) => {
        const line = JSON.parse(text) as Line;
        if (this.#leadsOut(line.name)) throw new TypeError();
        take(line);
      });
    } catch {
      throw damaged(path);
    }
  }

  /** The text of `services`. Rejects if there is none, or if the disk hangs. */
  async readServices(): Promise<string> {
    // The migration may move the file between these two reads, but only in this direction.
    const unmoved = await readFileInTime(servicesOfVersion1(this.#spec.path)).catch(() => {});
    const moved = readFileInTime(await this.pathOf("services"));
    return (await (unmoved === undefined ? moved : moved.catch(() => unmoved))).toString();
  }

  async writeServices(text: string): Promise<void> {
    await this.make();
    await replacePrivateFile(await this.pathOf("services"), text);
  }

  /** All names of a single file stand for that file. */
  #leadsOut(name: string): boolean {
    return this.#spec.isFolder && name !== ROOT && fileNameProblem(name) !== undefined;
  }
}

/** It lies beside the target's path, even if that is a link. */
export function servicesOfVersion1(target: string): string {
  return join(dirname(target), `.${basename(target)}.quord-services`);
}

export function damaged(path: string): Error {
  return new Error(
    `${quoteText(path)} is damaged, or from a newer agent: delete it, and the files that have no key`,
  );
}

function* piecesOf(lines: Iterable<object>): Generator<string> {
  let piece = `${JSON.stringify({ version: VERSION })}\n`;
  for (const line of lines) {
    piece += `${JSON.stringify(line)}\n`;
    if (piece.length < PIECE_LENGTH) continue;
    yield piece;
    piece = "";
  }
  yield piece;
}

function* linesIn(bytes: Buffer): Generator<string, undefined> {
  for (let start = 0; start < bytes.length;) {
    const end = bytes.indexOf("\n", start) + 1 || bytes.length;
    yield bytes.toString("utf8", start, end);
    start = end;
  }
}

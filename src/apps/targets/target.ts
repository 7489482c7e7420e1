/** One file or folder that the agent writes. `group.ts` calls its steps in a safe order. */
import * as fs from "node:fs/promises";
import { basename, join, relative, sep } from "node:path";
import { quoteText } from "../../common/base/index.ts";
import { eachInSlices } from "../../common/timers/index.ts";
import { type CheckCopy, makeCheckCopy } from "./check-copy.ts";
import type { FileState } from "./file-state.ts";
import { linesOf, type Manifest, ManifestBuilder, type ManifestLine } from "./manifest.ts";
import { manifestOfVersion1, migrate } from "./migration.ts";
import { applyPatch, type Install, inTheWay, preparePatch, removeTemporaries } from "./patch.ts";
import { mayExecute } from "./permissions.ts";
import { followLinks, pathOf, type Place, placeOf, type TargetSpec } from "./place.ts";
import { type Change, type Plan, planTree, planUnstaging } from "./plan.ts";
import { Scanner } from "./scanner.ts";
import { isLostBefore } from "./state-dir.ts";
import { StateFolder } from "./state-folder.ts";
import { firstDifference, isSameBytes, type Tree, type TreeFile } from "./tree.ts";
import { readUndo, saveUndo } from "./undo.ts";

/** The most names that one `inspect` looks at. That takes about 10 ms of CPU time. */
const INSPECTED_MAX = 1_000;
const NO_FILES: Tree = { files: new Map(), folders: [] };

/** How the disk differs from what the agent has left there. `path` is one such file. */
export type Drift =
  { readonly kind: "missing" } | { readonly kind: "edited"; readonly path: string };

/** How a target gets a tree. */
export interface Replacement extends Plan {
  readonly target: Target;
  readonly place: Place;
  readonly tree: Tree;
  /** Whether this gives back what the target had before a stage. That needs no check. */
  readonly isRestored: boolean;
  /** False if the program has these files already. Then `accept` is the only step. */
  readonly isDue: boolean;
}

/** All methods reject with the system's error, or with a message for the user. */
export class Target {
  readonly spec: TargetSpec;
  readonly state: StateFolder;
  readonly #scanner = new Scanner();
  /** The manifest as last read or written. It also outlasts the loss of its file. */
  #stored: { readonly manifest: Manifest; readonly stamp: string | undefined } | undefined;
  /**
   * The files that the program has: what `start` has found, and later the tree of the last `accept`.
   * Undefined for a folder that is new to the agent, whose files may match without a reload.
   */
  #inUse: Tree | undefined;
  /** The manifest of the last `accept`. */
  #accepted: Manifest | undefined;
  /** From a start without a manifest until the first `accept`. An earlier state may be lost. */
  #isNew = false;
  readonly #drifts = new Map<string, Drift>();
  /** The names that `inspect` has not looked at in its present round. */
  #uninspected: Iterator<string> = [].values();

  constructor(spec: TargetSpec) {
    this.spec = spec;
    this.state = new StateFolder(spec);
  }

  /** As of the last `inspect`. A missing file comes first, since the agent writes it again. */
  get drift(): Drift | undefined {
    const drifts = [...this.#drifts.values()];
    return drifts.find(({ kind }) => kind === "missing") ?? drifts[0];
  }

  /** Call this once before the first `settle`. */
  async open(): Promise<void> {
    // If the recovery fails, no bytes are known to be in use.
    this.#inUse = NO_FILES;
    await this.state.removeLeftovers();
    await migrate(this.spec, await placeOf(this.spec), this.state);
  }

  /** Call this once after the first `settle`. */
  async start(): Promise<void> {
    this.#isNew = !(await this.state.has("manifest"));
    const isKnown = !this.spec.isFolder || !this.#isNew;
    this.#inUse = isKnown && this.spec.noticesEdits ? await this.read() : undefined;
  }

  /** Whether an earlier agent may have left a reload pending, in a state folder that is gone. */
  async mayHaveLostReload(): Promise<boolean> {
    if (this.spec.stateDir !== undefined || (await this.state.has("manifest"))) return false;
    const { root } = await placeOf(this.spec);
    const exists = await fs.stat(this.spec.path).then(Boolean, () => false);
    return exists && isLostBefore(await this.state.make(), root);
  }

  /** What the disk has of the files that the agent answers for. */
  async read(): Promise<Tree> {
    const manifest = await this.#manifest();
    const disk = await this.#scanner.scan(await placeOf(this.spec), manifest.own.keys());
    return treeOf(manifest, (name) => disk.get(name)!);
  }

  /** Whether the disk has staged files, and no earlier file would return in their place. */
  async hasOnlyStaged(): Promise<boolean> {
    const { own, unstaged } = await this.#manifest();
    const isNew = (name: string): boolean => unstaged.get(name)?.state.kind === "absent";
    const isReplaced = ({ state }: { state: FileState }): boolean =>
      state.kind === "file" || state.kind === "link";
    if (unstaged.size === 0 || unstaged.values().some(isReplaced)) return false;
    return own.entries().every(([name, { kind }]) => kind === "folder" || isNew(name));
  }

  /** Writes nothing. */
  async plan(tree: Tree, { isStaged }: { readonly isStaged: boolean }): Promise<Replacement> {
    const place = await placeOf(this.spec);
    const manifest = await this.#manifest();
    if (this.#isLargeAndCurrent(tree, manifest)) {
      const isKept = isStaged || manifest.unstaged.size === 0;
      const next = isKept ? manifest : { own: manifest.own, unstaged: new Map() };
      return this.#replacementOf({ changes: new Map(), manifest: next }, place, tree);
    }
    const names = Iterator.concat([""], tree.files.keys(), tree.folders, manifest.own.keys());
    const disk = await this.#scanner.scan(place, names, tree);
    const { access } = this.spec;
    const plan = await planTree({ place, manifest, disk }, { tree, isStaged, access });
    await this.#refuseObstacles(place, plan.changes);
    return this.#replacementOf(plan, place, tree);
  }

  /** The way back to what the target had before a stage; undefined if no file is staged. */
  async planUnstaging(): Promise<Replacement | undefined> {
    const place = await placeOf(this.spec);
    const manifest = await this.#manifest();
    if (manifest.unstaged.size === 0) return undefined;
    const names = Iterator.concat(manifest.own.keys(), manifest.unstaged.keys());
    const disk = await this.#scanner.scan(place, names);
    const plan = planUnstaging({ place, manifest, disk });
    const after = (name: string): FileState => plan.changes.get(name)?.after ?? disk.get(name)!;
    const tree = await treeOf(plan.manifest, after);
    return { ...this.#replacementOf(plan, place, tree), isRestored: true };
  }

  /** The target as it would be after the replacement. */
  async copyForCheck({ place, changes, tree }: Replacement): Promise<CheckCopy> {
    const patch = patchOf(changes, "after");
    // A single file is checked even if somebody else has written these bytes already.
    if (!this.spec.isFolder && changes.size === 0)
      for (const [name, state] of await this.#scanner.scan(place, tree.files.keys()))
        patch.set(name, state);
    const copy = await makeCheckCopy(place, patch, this.state);
    return { ...copy, remove: () => copy.remove().then(() => this.#scanner.forgiveLinks(place)) };
  }

  saveUndo({ changes }: Replacement): Promise<void> {
    return saveUndo(this.state, patchOf(changes, "before"));
  }

  /** Writes all that needs space. The new manifest counts only from a `settle` that undoes nothing. */
  async prepare({ place, changes, manifest }: Replacement): Promise<Install> {
    if (!(await this.#isStored(manifest))) await this.state.write("next", linesOf(manifest));
    return preparePatch(place, patchOf(changes, "after"), { isDurable: true });
  }

  /** Takes back a replacement, even half of one. It may be interrupted and repeated. */
  async undo(): Promise<void> {
    await this.state.remove("next");
    const patch = await readUndo(this.state);
    if (patch === undefined) return;
    const place = await placeOf(this.spec);
    await removeTemporaries(place, patch.keys());
    await applyPatch(place, patch, { isDurable: true });
  }

  /** Ends a replacement that has succeeded or was undone. `installed` spares reading its manifest. */
  async settle(installed?: Replacement): Promise<void> {
    if (await this.state.has("next")) {
      await this.state.rename("next", "manifest");
      if (installed !== undefined) await this.#noteStored(installed.manifest);
    }
    await this.state.remove("old");
  }

  /** Call this when the disk has the tree, and the program has it or is due for a reload. */
  async accept({ place, tree, manifest, changes }: Replacement): Promise<void> {
    this.#inUse = tree;
    this.#accepted = manifest;
    this.#drifts.clear();
    for (const name of changes.keys()) this.#scanner.forget(name);
    if (this.#isNew) await removeTemporaries(place, manifest.own.keys());
    this.#isNew = false;
    if (await this.#isStored(manifest)) return;
    await this.state.write("manifest", linesOf(manifest));
    await this.#noteStored(manifest);
  }

  /** Brings `drift` up to date. In a large folder, each call looks at the next part. */
  async inspect(): Promise<void> {
    const manifest = await this.#manifest();
    const names = new Set(this.#drifts.keys().take(INSPECTED_MAX));
    for (let count = Math.min(manifest.own.size, INSPECTED_MAX); count > 0;) {
      const next = this.#uninspected.next();
      if (next.done) this.#uninspected = manifest.own.keys();
      else names.add(next.value);
      if (!next.done) count--;
    }
    const place = await placeOf(this.spec);
    const disk = await this.#scanner.scan(place, names, this.#inUse);
    for (const name of names) {
      const drift = this.#driftOf(name, disk.get(name)!, manifest);
      if (drift === undefined) this.#drifts.delete(name);
      else this.#drifts.set(name, drift);
    }
    // Writing the target again also stores a manifest that was lost.
    if (this.spec.isFolder && this.#stored?.stamp === undefined)
      this.#drifts.set("", { kind: "missing" });
  }

  /** Whether all files are as the program has them. It may run beside any other call. */
  async isIntact(): Promise<boolean> {
    const tree = this.#inUse;
    if (tree === undefined) return false;
    const disk = await this.#scanner.scan(await placeOf(this.spec), tree.files.keys(), tree);
    return tree.files.entries().every(([name, file]) => hasFile(disk.get(name)!, file));
  }

  #driftOf(name: string, found: FileState, { own }: Manifest): Drift | undefined {
    if (!own.has(name)) return undefined;
    if (found.kind === "absent") return { kind: "missing" };
    const isJudged = this.spec.noticesEdits && this.#inUse && own.get(name)!.kind === "file";
    const file = this.#inUse?.files.get(name);
    if (!isJudged || (file !== undefined && hasFile(found, file))) return undefined;
    return { kind: "edited", path: join(this.spec.path, this.spec.isFolder ? name : "") };
  }

  /** A deployment offers one tree several times. In a large folder, `inspect` finds the drift. */
  #isLargeAndCurrent(tree: Tree, manifest: Manifest): boolean {
    if (tree.files.size <= INSPECTED_MAX || this.#drifts.size > 0) return false;
    if (manifest !== this.#accepted || firstDifference(this.#inUse!, tree) !== undefined)
      return false;
    return this.#inUse!.folders.join("\n") === tree.folders.join("\n");
  }

  /** Bytes that somebody else has put on the disk still need a check and a reload. */
  #replacementOf(plan: Plan, place: Place, tree: Tree): Replacement {
    const inUse = this.spec.noticesEdits ? this.#inUse : undefined;
    const isDue =
      plan.changes.size > 0 || (inUse !== undefined && firstDifference(inUse, tree) !== undefined);
    return { ...plan, target: this, place, tree, isRestored: false, isDue };
  }

  /** A file replaces only a folder that becomes empty, and never one of the agent's own files. */
  async #refuseObstacles(place: Place, changes: Plan["changes"]): Promise<void> {
    const stateName = nameWithin(place, await followLinks(await this.state.dir()));
    for (const [name, { before, after }] of changes) {
      if (this.spec.isFolder && `${name}/`.startsWith(`${stateName}/`))
        throw new Error(`${quoteText(pathOf(place, name))} lies in the agent's state-dir`);
      if (before.kind !== "folder" || after.kind !== "file") continue;
      const within = await fs.readdir(pathOf(place, name), { recursive: true });
      const names = within.map((path) => `${name}/${path.replaceAll(sep, "/")}`);
      const stays = names.find((one) => changes.get(one)?.after.kind !== "absent");
      if (stays !== undefined) throw inTheWay(place, stays);
    }
  }

  /** Another process, such as `--once`, may have replaced the file. */
  async #manifest(): Promise<Manifest> {
    const stamp = await this.state.stampOf("manifest");
    if (this.#stored !== undefined && [undefined, this.#stored.stamp].includes(stamp)) {
      this.#stored = { manifest: this.#stored.manifest, stamp };
      return this.#stored.manifest;
    }
    const read = new ManifestBuilder();
    // The agent answers for a single file from the start, whoever has written it.
    if (!this.spec.isFolder) read.own.set(basename(this.spec.path), { kind: "file" });
    if (stamp === undefined)
      return (await manifestOfVersion1(this.spec, await placeOf(this.spec))) ?? read;
    await this.state.read("manifest", (line: ManifestLine) => read.add(line));
    this.#stored = { manifest: read, stamp };
    return read;
  }

  async #isStored(manifest: Manifest): Promise<boolean> {
    return manifest === this.#stored?.manifest && (await this.state.has("manifest"));
  }

  async #noteStored(manifest: Manifest): Promise<void> {
    this.#stored = { manifest, stamp: await this.state.stampOf("manifest") };
  }
}

function patchOf(changes: Plan["changes"], side: keyof Change): Map<string, FileState> {
  return new Map(changes.entries().map(([name, change]) => [name, change[side]]));
}

async function treeOf({ own }: Manifest, stateOf: (name: string) => FileState): Promise<Tree> {
  const files = new Map<string, TreeFile>();
  await eachInSlices(own, ([name, one]) => {
    const state = stateOf(name);
    if (one.kind === "file" && state.kind === "file")
      files.set(name, { bytes: state.bytes, isExecutable: one.isExecutable === true });
  });
  return { files, folders: [] };
}

function hasFile(found: FileState, file: TreeFile): boolean {
  if (found.kind !== "file" || !isSameBytes(found, file)) return false;
  return !file.isExecutable || mayExecute(found.permissions.mode);
}

const nameWithin = ({ root }: Place, path: string): string =>
  relative(root, path).replaceAll(sep, "/");

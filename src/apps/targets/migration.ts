/**
 * Moves the agent's files of version 1 into the state folder. They lie beside a single file NAME,
 * and within a folder as if NAME were `folder`:
 *
 *   .NAME.quord-files      {"version": 1, "files": ["a"], "folders": [], "added": ["a"],
 *                           "replaced": [SAVED], "unstaged": [SAVED]}
 *   .NAME.quord-unstaged   {"version": 1, "unstaged": [SAVED]}, with no SAVED if there was no file
 *   .NAME.quord-old        the old single file, or a folder with old files by index, and `plan`:
 *                          {"version": 1, "files": [{"name": "a", "existed": true}],
 *                           "newFolders": []}
 *   .NAME.quord-none       stands for an old single file that did not exist
 *   .NAME.quord-undo, -reload, -services   as in `state-folder.ts`
 *   .NAME.quord-agent, -new-RANDOM, -empty   of no further use
 *
 * SAVED is {"name": "a", "base64": "…", "mode": 420, "uid": 0, "gid": 0}.
 */
import * as fs from "node:fs/promises";
import { basename, join } from "node:path";
import { ifMissing, removeAll } from "./calls.ts";
import { ABSENT, decodeState, type FileState, type Permissions } from "./file-state.ts";
import { linesOf, type Manifest, ManifestBuilder } from "./manifest.ts";
import type { Place, TargetSpec } from "./place.ts";
import { permissionsIn } from "./scanner.ts";
import { damaged, servicesOfVersion1, type StateFolder } from "./state-folder.ts";
import { fileNameProblem, parentOf } from "./tree.ts";
import { saveUndo } from "./undo.ts";

const FOLDER_MANIFEST = ".folder.quord-files";

type Saved = Permissions & { readonly name: string; readonly base64: string };

interface StoredManifest {
  readonly files?: readonly string[];
  readonly folders?: readonly string[];
  readonly added?: readonly string[];
  readonly replaced?: readonly Saved[];
  readonly unstaged?: readonly Saved[];
}

interface StoredPlan {
  readonly files: readonly { readonly name: string; readonly existed: boolean }[];
  readonly newFolders: readonly string[];
}

/**
 * It may be interrupted and repeated, because everything is stored before the first old file goes,
 * and `plan` goes after the manifest that it may override and before the files that it lists.
 */
export async function migrate(spec: TargetSpec, place: Place, state: StateFolder): Promise<void> {
  await migrateServices(spec, state);
  const start = basename(ownPath(place, ""));
  const all = (await fs.readdir(place.root).catch(ifMissing)) ?? [];
  const names = all.filter((name) => name.startsWith(start));
  if (names.length === 0) return;
  const manifest = await manifestOfVersion1(spec, place);
  const { patch, manifest: before = manifest } = await undoOfVersion1(spec, place);
  if (before !== undefined) await state.write("manifest", linesOf(before));
  if (manifest !== undefined && manifest !== before) await state.write("next", linesOf(manifest));
  if (patch.size > 0) await saveUndo(state, patch);
  for (const mark of ["reload", "undo"] as const)
    if (names.includes(start + mark)) await state.mark(mark);
  const folders = [...(manifest?.own ?? [])].filter(([, { kind }]) => kind === "folder");
  for (const [name] of folders) await removeAll(join(place.root, name, `${start}empty`));
  await removeAll(ownPath(place, "files"));
  if (spec.isFolder) await removeAll(join(ownPath(place, "old"), "plan"));
  for (const name of names) await removeAll(join(place.root, name));
}

/** Undefined if the target has none. Writes nothing, so a dry run can use it. */
export async function manifestOfVersion1(
  { path, isFolder }: TargetSpec,
  place: Place,
): Promise<Manifest | undefined> {
  if (isFolder) return readFolderManifest(ownPath(place, "files"));
  const stored = await readJson<StoredManifest>(ownPath(place, "unstaged"));
  if (stored === undefined) return undefined;
  const manifest = new ManifestBuilder();
  const [saved] = stored.unstaged ?? [];
  const own = { kind: "file" } as const;
  manifest.own.set(basename(path), own);
  manifest.unstaged.set(basename(path), { own, state: saved ? stateOf(saved) : ABSENT });
  return manifest;
}

async function migrateServices({ path, isFolder }: TargetSpec, state: StateFolder): Promise<void> {
  const file = servicesOfVersion1(path);
  if (isFolder || (await fileAt(file)) === undefined) return;
  await state.writeServices(await state.readServices());
  await removeAll(file);
}

async function readFolderManifest(path: string): Promise<Manifest | undefined> {
  const stored = await readJson<StoredManifest>(path);
  if (stored === undefined) return undefined;
  const { files = [], folders = [], added = [], replaced = [], unstaged = [] } = stored;
  const manifest = new ManifestBuilder();
  for (const name of files) manifest.own.set(name, { kind: "file" });
  for (const name of folders) manifest.own.set(name, { kind: "folder", isMade: true });
  // Version 1 does not say which folders a stage has made. They are those without an earlier file.
  const earlier = new Set(files).difference(new Set(added));
  for (const { name } of [...replaced, ...unstaged]) earlier.add(name);
  // A set's loop also visits what is added during it.
  for (const name of earlier) earlier.add(parentOf(name));
  for (const name of [...added, ...folders.filter((folder) => !earlier.has(folder))])
    manifest.unstaged.set(name, { state: ABSENT });
  for (const saved of replaced) manifest.unstaged.set(saved.name, { state: stateOf(saved) });
  for (const saved of unstaged)
    manifest.unstaged.set(saved.name, { own: { kind: "file" }, state: stateOf(saved) });
  if ([...manifest.own.keys(), ...manifest.unstaged.keys()].some(fileNameProblem))
    throw damaged(path);
  return manifest;
}

/** What undoes an unfinished replacement. An old file that is missing has been put back already. */
async function undoOfVersion1(
  spec: TargetSpec,
  place: Place,
): Promise<{ readonly patch: Map<string, FileState>; readonly manifest?: Manifest | undefined }> {
  const patch = new Map<string, FileState>();
  const old = ownPath(place, "old");
  if (!spec.isFolder) {
    const state = (await fileAt(ownPath(place, "none"))) ? ABSENT : await fileAt(old);
    return { patch: state === undefined ? patch : patch.set(basename(spec.path), state) };
  }
  const plan = await readJson<StoredPlan>(join(old, "plan"));
  let manifest: Manifest | undefined;
  for (const name of plan?.newFolders ?? []) patch.set(name, ABSENT);
  for (const [i, { name, existed }] of plan?.files.entries() ?? []) {
    const copy = join(old, String(i));
    if (name === FOLDER_MANIFEST) {
      manifest = existed ? await readFolderManifest(copy) : new ManifestBuilder();
      continue;
    }
    const state = existed ? await fileAt(copy) : ABSENT;
    if (state !== undefined) patch.set(name, state);
  }
  return { patch, manifest };
}

function ownPath({ root, fileName = "folder" }: Place, ending: string): string {
  return join(root, `.${fileName}.quord-${ending}`);
}

function stateOf({ base64, mode, uid, gid }: Saved): FileState {
  return decodeState({ kind: "file", permissions: { mode, uid, gid }, base64 });
}

async function fileAt(path: string): Promise<FileState | undefined> {
  const stats = await fs.stat(path).catch(ifMissing);
  if (stats === undefined) return undefined;
  return { kind: "file", permissions: permissionsIn(stats), bytes: await fs.readFile(path) };
}

async function readJson<T>(path: string): Promise<T | undefined> {
  const text = await fs.readFile(path, "utf8").catch(ifMissing);
  if (text === undefined) return undefined;
  const stored = await Promise.try(() => JSON.parse(text)).catch(() => undefined);
  if (stored?.version !== 1) throw damaged(path);
  return stored;
}

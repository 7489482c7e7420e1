/** How each kind of entry turns its inputs into the tree of its target. */
import { basename, join } from "node:path";
import type { TextPair } from "../../client/recipes/index.ts";
import {
  anyTextToBytes,
  executableFileOf,
  isFileRecord,
  quoteText,
} from "../../common/base/index.ts";
import { eachInSlices } from "../../common/timers/index.ts";
import { type Mounted, type Snapshot, Template } from "../language/index.ts";
import { fileNameProblem, parentOf, type Tree, type TreeFile } from "../targets/index.ts";

/** `text` and `error` are those of a template that is a file, and otherwise empty. */
export interface Maker extends Pick<Template, "text" | "error"> {
  /** Rejects with a message for the user. */
  make(snapshot: Snapshot): Promise<Tree>;
}

/** An unchanged key gives the same array again, so that no file of a large folder is compared. */
const bytesOfPairs = new WeakMap<TextPair, Uint8Array>();

function oneFile(target: string, bytes: Uint8Array): Tree {
  return { files: new Map([[basename(target), { bytes, isExecutable: false }]]), folders: [] };
}

export function copyKey(target: string): Maker {
  const make = async ({ keys }: Snapshot): Promise<Tree> =>
    oneFile(target, anyTextToBytes(keys[0]!.pairs[0]!.value));
  return { text: "", error: undefined, make };
}

/** `reserved` has the paths that no key may replace. */
export function copyFolder(target: string, reserved: readonly string[] = []): Maker {
  const isReserved = (name: string): boolean =>
    reserved.length > 0 && reserved.includes(join(target, name));
  const problemOf = (name: string): string | undefined =>
    fileNameProblem(name) ?? (isReserved(name) ? "the agent uses that file otherwise" : undefined);
  // Each step of a stage asks for the tree again, and most steps change no key.
  let last: { readonly keys: readonly Mounted[]; readonly tree: Tree } | undefined;
  const make = async ({ keys }: Snapshot): Promise<Tree> => {
    if (last === undefined || !last.keys.every((one, i) => hasSamePairs(one, keys[i]!)))
      last = { keys, tree: await treeOf(keys, problemOf) };
    return last.tree;
  };
  return { text: "", error: undefined, make };
}

function hasSamePairs({ pairs: a }: Mounted, { pairs: b }: Mounted): boolean {
  return a.length === b.length && a.every((pair, i) => pair === b[i]);
}

/** Such a key is a folder marker or a file record. It becomes no file. */
export function standsForFolder({ name, value }: Pick<TextPair, "name" | "value">): boolean {
  return name.endsWith("/") && value === "";
}

/** One key that cannot be a file fails the whole folder, since the others may depend on it. */
async function treeOf(keys: readonly Mounted[], problemOf: typeof fileNameProblem): Promise<Tree> {
  const files = new Map<string, TreeFile>();
  const markers = new Set<string>();
  for (const { prefix, folder, pairs } of keys) {
    const executables = new Set<string | undefined>();
    await eachInSlices(pairs, ({ name: key }) => executables.add(executableFileOf(key)));
    await eachInSlices(pairs, (pair) => {
      const name = folder + pair.name.slice(prefix.length);
      if (isFileRecord(pair.name)) return;
      if (standsForFolder(pair)) return void markers.add(name.slice(0, -1));
      const problem = problemOf(name);
      if (problem) throw new Error(`the key ${quoteText(pair.name)} cannot be a file: ${problem}`);
      const bytes = bytesOfPairs.getOrInsertComputed(pair, () => anyTextToBytes(pair.value));
      files.set(name, { bytes, isExecutable: executables.has(pair.name) });
    });
  }
  const fileAround = (name: string): string | undefined =>
    files.has(name) ? name : name === "" ? undefined : fileAround(parentOf(name));
  await eachInSlices(files.keys(), (name) => {
    const both = fileAround(parentOf(name));
    if (both === undefined) return;
    throw new Error(`${quoteText(both)} would be a file and a folder: delete one of their keys`);
  });
  // Other tools write markers freely, so one that cannot be a folder is no error.
  const folders = [...markers].filter((name) => !problemOf(name) && !fileAround(name));
  return { files, folders };
}

export function fromFile(target: string, template: Template): Maker {
  const { text, error } = template;
  return { text, error, make: async (it) => oneFile(target, await template.render(it)) };
}

/** Parses the template again only when the value of its key has changed. */
export function fromSourceKey(
  key: string,
  given: ConstructorParameters<typeof Template>[2] & { readonly target: string },
): Maker {
  let last: { readonly source: string; readonly template: Template } | undefined;
  const make = async (snapshot: Snapshot): Promise<Tree> => {
    const source = snapshot.source!;
    if (last?.source !== source)
      last = { source, template: new Template(key, anyTextToBytes(source), given) };
    return oneFile(given.target, await last.template.render(snapshot));
  };
  return { text: "", error: undefined, make };
}

/** How each kind of entry turns its inputs into the contents of its target. */
import { join } from "node:path";
import type { TextPair } from "../../client/recipes/index.ts";
import { anyTextToBytes, equalBytes, quoteText } from "../../common/base/index.ts";
import { type Snapshot, Template } from "../language/index.ts";
import { fileNameProblem, foldersAbove } from "./disk/manifest.ts";
import type { Contents } from "./disk/target.ts";

/** `text` and `error` are those of a template that is a file, and otherwise empty. */
export interface Maker extends Pick<Template, "text" | "error"> {
  /** Rejects with a message for the user. */
  make(snapshot: Snapshot): Promise<Contents>;
}

const oneFile = (bytes: Uint8Array): Contents => new Map([["", bytes]]);

export const COPY_KEY: Maker = {
  text: "",
  error: undefined,
  make: async ({ keys }) => oneFile(anyTextToBytes(keys[0]!.pairs[0]!.value)),
};

/** `reserved` has the paths that no key may replace. */
export function copyFolder(target: string, reserved: readonly string[] = []): Maker {
  const problemOf = (name: string): string | undefined =>
    fileNameProblem(name) ??
    (reserved.includes(join(target, name)) ? "the agent uses that file otherwise" : undefined);
  return { text: "", error: undefined, make: async ({ keys }) => filesOf(keys, problemOf) };
}

/** Other tools store such a key to stand for a folder. It becomes no file. */
export function standsForFolder({ name, value }: Pick<TextPair, "name" | "value">): boolean {
  return name.endsWith("/") && value === "";
}

/** One key that cannot be a file fails the whole folder, since the others may depend on it. */
function filesOf(keys: Snapshot["keys"], problemOf: typeof fileNameProblem): Contents {
  const contents = new Map<string, Uint8Array>();
  for (const { prefix, folder, pairs } of keys) {
    for (const pair of pairs) {
      if (standsForFolder(pair)) continue;
      const { name: key, value } = pair;
      const name = folder + key.slice(prefix.length);
      const problem = problemOf(name);
      if (problem) throw new Error(`the key ${quoteText(key)} cannot be a file: ${problem}`);
      contents.set(name, anyTextToBytes(value));
    }
  }
  const both = [...contents.keys()].flatMap(foldersAbove).find((name) => contents.has(name));
  if (both === undefined) return contents;
  throw new Error(`${quoteText(both)} would be a file and a folder: delete one of their keys`);
}

export function fromFile(template: Template): Maker {
  const { text, error } = template;
  return { text, error, make: (snapshot) => template.render(snapshot).then(oneFile) };
}

/** Parses the template again only when the value of its key has changed. */
export function fromSourceKey(
  key: string,
  given: ConstructorParameters<typeof Template>[2],
): Maker {
  let last: { readonly source: string; readonly template: Template } | undefined;
  const make = async (snapshot: Snapshot): Promise<Contents> => {
    const source = snapshot.source!;
    if (last?.source !== source)
      last = { source, template: new Template(key, anyTextToBytes(source), given) };
    return oneFile(await last.template.render(snapshot));
  };
  return { text: "", error: undefined, make };
}

/** The name of a file that only one of the two has, or that has other bytes; undefined if none. */
export function firstDifference(a: Contents, b: Contents): string | undefined {
  for (const [name, bytes] of a) {
    const other = b.get(name);
    if (other === undefined || !equalBytes(bytes, other)) return name;
  }
  return [...b.keys()].find((name) => !a.has(name));
}

/** Checks a key that holds a whole settings file: it must parse, and its documents fit the schema. */
import { bytesToText, parseJsonWith } from "../../common/base/index.ts";
import { KeyFileError, literalOfPlain, type Tree } from "../../wire/key-files/index.ts";
import { type FileFormat, syntaxProblem } from "../../wire/policy/index.ts";
import { readWholeFile, type WholeFile } from "../../wire/settings-files/index.ts";
import { type KeySchema, TOO_DEEP, TOO_LARGE } from "./key-schema.ts";
import { VALUE_BYTES_MAX } from "./protocol.ts";
import { printable } from "./texts.ts";

const EMPTY: Tree = { kind: "map", at: 0, members: [] };

/** The rule that a file breaks; undefined if it fits. `name` is the key without the prefix. */
export function problemOfFile(
  schema: KeySchema,
  name: Uint8Array,
  bytes: Uint8Array,
  format: FileFormat,
): string | undefined {
  if (bytes.length > VALUE_BYTES_MAX) return TOO_LARGE;
  try {
    const file = readWholeFile(bytes, format);
    const problem = problemOfDocuments(schema, schema.placeOfFile(bytesToText(name)), file, format);
    return problem && printable(problem);
  } catch (error) {
    if (error instanceof KeyFileError) return syntaxProblem(format, error.message);
    if (error instanceof RangeError) return TOO_DEEP;
    throw error;
  }
}

function problemOfDocuments(
  schema: KeySchema,
  place: readonly string[],
  { source, documents }: WholeFile,
  format: FileFormat,
): string | undefined {
  const problemOf = (tree: Tree): string | undefined =>
    schema.problemAt(place, valueOf(tree), (path) => source.placeOf(indexOf(tree, path)));
  const [first = EMPTY, ...later] = documents.map((tree) =>
    format === "properties" ? typed(tree, schema, place) : tree,
  );
  let problem = problemOf(first);
  // The document of a profile has only what differs, so it may lack what the schema requires.
  for (const tree of later) problem ??= problemOf(tree) && problemOf(overlaid(first, tree));
  return problem;
}

/** `.properties` has no quotes, so `8080` is a number unless the schema asks for a text there. */
function typed(tree: Tree, schema: KeySchema, place: readonly string[]): Tree {
  if (tree.kind === "plain")
    return schema.needsText(place, valueOf(tree)) ? { ...tree, kind: "text" } : tree;
  if (tree.kind !== "map") return tree;
  const members = tree.members.map(({ name, at, value }) => {
    return { name, at, value: typed(value, schema, [...place, name]) };
  });
  return { ...tree, members };
}

/** `over`, with the members of `base` that it lacks at any level of maps. */
function overlaid(base: Tree | undefined, over: Tree): Tree {
  if (base?.kind !== "map" || over.kind !== "map") return over;
  const members = new Map(base.members.map((member) => [member.name, member]));
  for (const { name, at, value } of over.members)
    members.set(name, { name, at, value: overlaid(members.get(name)?.value, value) });
  return { ...over, members: [...members.values()] };
}

/** Long integers are bigints, as in `readingsOf`. Of a repeated name, the last value counts. */
function valueOf(tree: Tree): unknown {
  if (tree.kind === "list") return tree.items.map(valueOf);
  if (tree.kind === "map")
    return Object.fromEntries(tree.members.map(({ name, value }) => [name, valueOf(value)]));
  if (tree.kind === "text") return tree.text;
  const json = tree.kind === "plain" ? literalOfPlain(tree.text) : tree.text || "null";
  return json === undefined ? tree.text : parseJsonWith(json, (n) => n.integer ?? n.source);
}

/** Where the member or item at a path begins in the file's text. */
function indexOf(tree: Tree, [name, ...rest]: readonly string[], at = tree.at): number {
  if (name === undefined || "text" in tree) return at;
  if (tree.kind === "list") return indexOf(tree.items[Number(name)]!, rest);
  const member = tree.members.findLast((one) => one.name === name);
  return member === undefined ? at : indexOf(member.value, rest, member.at);
}

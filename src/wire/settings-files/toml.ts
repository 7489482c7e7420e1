/** TOML 1.1. The library gives a syntax tree, which still has `1.10` and dates as they are typed. */
import { type AST, ParseError, parseTOML } from "toml-eslint-parser";
import { assert } from "../../common/base/index.ts";
import { KeyFileError, type Source, type Tree } from "../key-files/index.ts";

/** A table, or an array of tables with numbers as names. Later lines may add to both. */
class Table {
  readonly children = new Map<string | number, Table | Tree>();
  readonly at: number;

  constructor(at: number) {
    this.at = at;
  }
}

/** Parses a TOML file. Throws `KeyFileError`. */
export function readToml(source: Source): Tree {
  try {
    return tableOf(parseTOML(source.text, { tomlVersion: "1.1" }).body[0]);
  } catch (error) {
    // The library passes each character of a string as an argument, which can overflow the stack.
    if (error instanceof RangeError)
      throw new KeyFileError("a string has over 100,000 characters, or values nest too deep");
    if (!(error instanceof ParseError)) throw error;
    source.refusePastedSpace(error.index);
    // The library quotes the file only after these words.
    if (source.isWhole) source.fail(error.index, error.message.replace(/(?<=code point).*/s, ""));
    const advice = isInUnquotedValue(source, error.index)
      ? '; in TOML, text needs quotes, as in name = "text"; if the file is INI, add --format=ini'
      : "";
    return source.fail(error.index, error.message.replaceAll(/[^ -~]/g, "?") + advice);
  }
}

/** Whether an index is in a value, or in an item of an array, that does not begin with a quote. */
function isInUnquotedValue({ text }: Source, at: number): boolean {
  const line = text.slice(text.lastIndexOf("\n", at - 1) + 1, at + 1);
  const withoutStrings = line.replaceAll(/"[^"]*"|'[^']*'/g, "");
  return withoutStrings.includes("=") && !/["']/.test(withoutStrings);
}

function tableOf({ body, range }: AST.TOMLTopLevelTable | AST.TOMLInlineTable): Tree {
  const root = new Table(range[0]);
  for (const node of body) {
    if (node.type === "TOMLKeyValue") assign(root, node);
    else {
      const table = descend(root, node.resolvedKey, node.range[0]);
      for (const pair of node.body) assign(table, pair);
    }
  }
  return treeOf(root);
}

function assign(table: Table, { key, value, range }: AST.TOMLKeyValue): void {
  const path = key.keys.map((part) => (part.type === "TOMLBare" ? part.name : part.value));
  descend(table, path.slice(0, -1), range[0]).children.set(path.at(-1)!, valueOf(value));
}

/** Finds or adds the table at a path. */
function descend(from: Table, path: readonly (string | number)[], at: number): Table {
  return path.reduce((table, name) => {
    const child = table.children.get(name) ?? new Table(at);
    assert(child instanceof Table, "the parser has let a value be used as a table");
    table.children.set(name, child);
    return child;
  }, from);
}

function treeOf(node: Table | Tree): Tree {
  if (!(node instanceof Table)) return node;
  const { at, children } = node;
  if (children.has(0)) return { kind: "list", at, items: Array.from(children.values(), treeOf) };
  const members = Array.from(children, ([name, child]) => ({
    name: String(name),
    at: child.at,
    value: treeOf(child),
  }));
  return { kind: "map", at, members };
}

/** Numbers keep all digits, but are spelled as in JSON, which is how programs parse a value. */
function valueOf(node: AST.TOMLContentNode): Tree {
  const [at] = node.range;
  if (node.type === "TOMLInlineTable") return tableOf(node);
  if (node.type === "TOMLArray") return { kind: "list", at, items: node.elements.map(valueOf) };
  switch (node.kind) {
    case "string":
      return { kind: "text", at, text: node.value };
    case "boolean":
      return { kind: "literal", at, text: String(node.value) };
    case "integer":
      return { kind: "literal", at, text: String(node.bigint) };
    case "float":
      return /inf|nan/.test(node.number)
        ? { kind: "text", at, text: node.number }
        : { kind: "literal", at, text: node.number.replace(/^\+/, "") };
    default:
      return { kind: "text", at, text: node.datetime };
  }
}

/** What needs the parsers of settings files. It is loaded on demand. */
import { isScalar, parseDocument, visit } from "yaml";
import { KeyFileError } from "../../../../wire/key-files/index.ts";
import type { FileFormat } from "../../../../wire/policy/index.ts";
import { readWholeFile } from "../../../../wire/settings-files/index.ts";

/** The first syntax error of a file, with its line and column; undefined if there is none. */
export function syntaxErrorOf(value: Uint8Array, format: FileFormat): string | undefined {
  try {
    return void readWholeFile(value, format);
  } catch (error) {
    if (error instanceof KeyFileError) return error.message;
    throw error;
  }
}

/** Converts JSON to YAML. Keeps the order of fields, and the digits of long integers. */
export function jsonAsYaml(json: string): string {
  const document = parseDocument(json, {
    intAsBigInt: true,
    uniqueKeys: false,
    compat: "yaml-1.1",
  });
  visit(document, {
    Value(_, node) {
      if (isScalar(node)) delete node.type;
      else node.flow = false;
    },
  });
  return document.toString({ lineWidth: 0 });
}

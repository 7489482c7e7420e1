/**
 * Parses a settings file that is stored in one key. Unlike an import, this makes no keys, so it
 * refuses only what does not parse.
 */
import { decodeText, utf16Problem } from "../../common/base/index.ts";
import { readJson, readYamlDocuments, Source, type Tree } from "../key-files/index.ts";
import type { FileFormat } from "../policy/index.ts";
import { readPropertyDocuments } from "./properties.ts";
import { readToml } from "./toml.ts";

export interface WholeFile {
  readonly source: Source;
  /** Those that have content. */
  readonly documents: readonly Tree[];
}

/** Throws `KeyFileError`, whose message repeats no part of the file, not even a name. */
export function readWholeFile(bytes: Uint8Array, format: FileFormat): WholeFile {
  if (format === "properties") return readPropertyDocuments(bytes);
  const source = new Source(bytes, { isWhole: true });
  if (format === "YAML") return { source, documents: readYamlDocuments(source) };
  if (format === "TOML") checkTomlBytes(bytes, source);
  const tree = format === "TOML" ? readToml(source) : readJson(source);
  return { source, documents: [tree ?? source.fail(0, "expected a value, but the file ends")] };
}

/** `Source` hides the encoding and the line ends from the parser, but a program gets them. */
function checkTomlBytes(bytes: Uint8Array, source: Source): void {
  const utf16 = utf16Problem(bytes);
  if (utf16 !== undefined) source.fail(0, `the text ${utf16}`);
  const at = decodeText(bytes).replaceAll("\r\n", "\n").indexOf("\r");
  if (at >= 0)
    source.fail(at, "a carriage return without a line feed: end the lines with LF or CRLF");
}

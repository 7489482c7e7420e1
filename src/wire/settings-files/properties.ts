/** `.properties`, as `java.util.Properties.load` reads them. */
import { Pair, parseLines } from "dot-properties";
import {
  bytesToAnyText,
  bytesToKey,
  encodingOf,
  quoteText,
  textToBytes,
} from "../../common/base/index.ts";
import { Source, type Warn } from "../key-files/index.ts";

/**
 * Returns the values by their names. A file that is not in UTF-8 is read as Latin-1, as Java's
 * resource bundles are. Throws `KeyFileError`.
 */
export function readProperties(bytes: Uint8Array, warn?: Warn): Map<string, string> {
  const isLatin1 = isInLatin1(bytes);
  const source = new Source(isLatin1 ? textToBytes(bytesToKey(bytes)) : bytes);
  const say = source.warner(warn);
  const texts = new Map<string, string>();
  for (const line of parseLines(source.text, true)) {
    if (!(line instanceof Pair)) continue;
    const [at, keyEnd, , end] = line.range;
    const typed = source.text.slice(at, end);
    for (const edge of [at, keyEnd - 1]) source.refusePastedSpace(edge);
    // The library would take a comment below such a line for a name.
    if (typed.startsWith("\\\n")) source.fail(at, "this backslash continues nothing: remove it");
    refuseBadEscapes(source, typed, at);
    // Unlike the library, Java joins lines first, so a line may end in the middle of an escape.
    const joined = typed.replaceAll(/(\\\\)|\\\n[ \t\f]*/g, "$1");
    const { key, value } = parseLines(joined, true)[0] as Pair;
    if (!key.isWellFormed() || !value.isWellFormed())
      source.fail(at, "an escape is half a surrogate pair");
    if (isLatin1 && /[\x80-\x9f]/.test(typed))
      source.fail(at, "the file is neither in UTF-8 nor in Latin-1: save it as UTF-8");
    if (isLatin1 && /[\xa0-\xff]/.test(typed))
      say(at, "the file is not in UTF-8, so this line is read as Latin-1");
    if (texts.has(key)) say(at, `${quoteText(key)} is set again, and the last value counts`);
    texts.set(key, value);
  }
  return texts;
}

function isInLatin1(bytes: Uint8Array): boolean {
  if (encodingOf(bytes) !== "utf-8") return false;
  const text = bytesToAnyText(bytes);
  return !text.startsWith("\uFEFF") && !text.isWellFormed();
}

/** Java refuses `C:\users`, where the library would drop the backslash. */
function refuseBadEscapes(source: Source, typed: string, at: number): void {
  for (const { 0: escape, index } of typed.matchAll(
    /\\(?:u(?:(?:\\\n[ \t\f]*)?[\dA-Fa-f]){4}|.)/g,
  )) {
    if (escape === "\\u")
      source.fail(at + index, "\\u needs four hex digits: write \\\\ for a backslash");
  }
}

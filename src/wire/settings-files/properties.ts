/** `.properties`, as `java.util.Properties.load` reads them, with the documents of Spring Boot. */
import { Comment, Pair, parseLines } from "dot-properties";
import { bytesToKey, quoteText, textToBytes } from "../../common/base/index.ts";
import { Source, type Tree, unlessInvalid } from "../key-files/index.ts";
import { isStructured } from "../properties/index.ts";
import { changeTeller, checkSlashes, TEXT_AS_JSON } from "./changes.ts";
import { hasByteOrderMark, NAME_ENCODING } from "./encoding.ts";
import { type Findings, placed, type Tell } from "./findings.ts";
import { activeTexts, type Document, isConditional } from "./spring-documents.ts";

const ADVICE = "name the active profiles with --profile, or choose one with --document";
const NO_SEPARATOR =
  "this line separates no documents: Spring needs exactly #--- with no comment above or below";
const UNKNOWN_ENCODING =
  `this setting is not ASCII, and the file is not in UTF-8: ${NAME_ENCODING}; ` +
  "if only comments are in another encoding, remove them instead";

export interface PropertiesChoice {
  /** One of several documents, from 1 on. */
  readonly document?: number;
  /** Spring's active profiles; see `activeTexts`. */
  readonly profiles?: readonly string[];
}

/**
 * Returns the values by name. Without a choice, documents are joined as Spring does if one of
 * them has a condition, and otherwise as Java does. Throws `KeyFileError`.
 *
 * A file that is not Unicode is accepted only if all its settings are ASCII. Java would read it as
 * Latin-1, but the bytes do not tell whether `D6 D0` means "ÖÐ" or, in GBK, "中".
 */
export function readProperties(
  bytes: Uint8Array,
  findings: Findings,
  { document = 0, profiles = [] }: PropertiesChoice = {},
): Map<string, string> {
  // A mark names the encoding, so invalid bytes after it are an error.
  const { source, isLatin1 } = hasByteOrderMark(bytes)
    ? { source: new Source(bytes), isLatin1: false }
    : sourceOf(bytes);
  const { note, difference: say } = placed(source, findings);
  const reading = { source, note, sayOfChange: changeTeller(source, findings), isLatin1 };
  const documents = sectionsOf(source).map(({ pairs, nearMiss }) => {
    const one = { at: pairs[0]!.range[0], texts: textsOf(pairs, reading) };
    if (nearMiss !== undefined && isConditional(one)) say(nearMiss, NO_SEPARATOR);
    return one;
  });
  if (profiles.length > 0)
    return activeTexts(documents, profiles, { say, doubt: (at, why) => source.fail(at, why) });
  if (documents.length <= 1) return documents[0]?.texts ?? new Map();
  if (document === 0) return joinedWithoutChoice(documents, say);
  const missing = `the file ends before document ${document}`;
  return documents[document - 1]?.texts ?? source.fail(source.text.length, missing);
}

/**
 * The documents of a file that is stored whole, as maps of plain scalars. Java reads any bytes, so
 * this throws `KeyFileError` only for a wrong escape.
 */
export function readPropertyDocuments(bytes: Uint8Array): { source: Source; documents: Tree[] } {
  const { source } = sourceOf(bytes);
  const documents = sectionsOf(source).map(({ pairs }): Tree => {
    const members = pairs.map(({ key: name, value: text, range: [at, , , end] }) => {
      refuseBadEscapes(source, source.text.slice(at, end), at);
      return { name, at, value: { kind: "plain", at, text } as const };
    });
    return { kind: "map", at: members[0]!.at, members };
  });
  return { source, documents };
}

/** Latin-1 is the format's own encoding, in which all bytes are valid. */
function sourceOf(bytes: Uint8Array): { source: Source; isLatin1: boolean } {
  const unicode = unlessInvalid(() => new Source(bytes));
  if (unicode !== undefined) return { source: unicode, isLatin1: false };
  const text = bytesToKey(bytes).replaceAll("\0", "\uFFFD");
  return { source: new Source(textToBytes(text)), isLatin1: true };
}

function joinedWithoutChoice(documents: readonly Document[], say: Tell): Map<string, string> {
  const conditional = documents.find(isConditional);
  if (conditional !== undefined) {
    say(conditional.at, `documents that the file does not activate would be left out: ${ADVICE}`);
    return activeTexts(documents, [], { say, doubt: say });
  }
  // Where Java keeps more names than Spring, a list is mixed, or a setting has two spellings.
  const merged = new Map(documents.flatMap(({ texts }) => [...texts]));
  if (activeTexts(documents, [], { say, doubt: say }).size < merged.size)
    say(documents[1]!.at, `Java and Spring merge these documents differently: ${ADVICE}`);
  return merged;
}

/** The lines of one document. */
interface Section {
  readonly pairs: Required<Pair>[];
  /** The index of a comment between its pairs that resembles a separator. */
  nearMiss?: number | undefined;
}

/**
 * Splits a file at `#---` and `!---`. For Spring, such a line is a comment if it is indented, if it
 * directly follows a comment with the same mark, or if a comment comes before the next pair.
 */
function sectionsOf({ text }: Source): Section[] {
  const sections: Section[] = [];
  let isSeparated = false;
  let nearMiss: number | undefined;
  let markAbove: string | undefined;
  for (const line of parseLines(text, true)) {
    if (line instanceof Comment) {
      const [at] = line.range;
      const isAtStart = at === 0 || text[at - 1] === "\n";
      isSeparated = isAtStart && text[at] !== markAbove && /^[#!]---[ \t\f]*$/.test(line.comment);
      if (!isSeparated) markAbove = text[at];
      if (/^[#! \t]+---/.test(line.comment)) nearMiss = at;
      continue;
    }
    markAbove = undefined;
    if (!(line instanceof Pair)) continue;
    const last = sections.at(-1);
    if (isSeparated || last === undefined) sections.push({ pairs: [line] });
    else {
      last.pairs.push(line);
      last.nearMiss ??= nearMiss;
    }
    [isSeparated, nearMiss] = [false, undefined];
  }
  return sections;
}

interface Reading {
  readonly source: Source;
  readonly note: Tell;
  readonly sayOfChange: Tell;
  readonly isLatin1: boolean;
}

function textsOf(pairs: readonly Required<Pair>[], reading: Reading): Map<string, string> {
  const { source, note, sayOfChange, isLatin1 } = reading;
  const texts = new Map<string, string>();
  for (const line of pairs) {
    const [at, keyEnd, , end] = line.range;
    const typed = source.text.slice(at, end);
    if (isLatin1 && /\P{ASCII}/u.test(typed)) source.fail(at, UNKNOWN_ENCODING);
    for (const edge of [at, keyEnd - 1]) source.refusePastedSpace(edge);
    // The library would take a comment below such a line for a name.
    if (typed.startsWith("\\\n")) source.fail(at, "this backslash continues nothing: remove it");
    refuseBadEscapes(source, typed, at);
    // Unlike the library, Java joins lines first, so a line may end in the middle of an escape.
    const joined = typed.replaceAll(/(\\\\)|\\\n[ \t\f]*/g, "$1");
    const { key, value } = parseLines(joined, true)[0] as Pair;
    if (!key.isWellFormed() || !value.isWellFormed())
      source.fail(at, "an escape is half a surrogate pair");
    checkSlashes({ name: key, at }, sayOfChange);
    if (isStructured(key, value)) sayOfChange(at, TEXT_AS_JSON);
    if (/^"[^"]*"$/.test(value)) note(at, "the quotes are part of the value, as in Java");
    if (texts.has(key)) note(at, `${quoteText(key)} is set again, and the last value counts`);
    texts.set(key, value);
  }
  return texts;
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

/**
 * Text that is copied from a web page may have no-break spaces where it shows spaces. No format
 * treats them as white space, and YAML often parses such a file without an error, but into
 * different keys. The same goes for a zero-width space, and for the byte order mark of a file that
 * was appended to another.
 */
import { CST, Lexer } from "yaml";

const NO_BREAK_SPACES = /[\u00a0\u2007\u202f\u200b\ufeff]/g;

/**
 * Each pattern matches a line of `structureOf` up to a no-break space that was meant as a space.
 */
const MISPLACED: readonly RegExp[] = [
  // In the indentation, or after the dash of a list.
  /^[ \t-]*\u00a0/,
  // After the colon of a name, but not as the first character of a value, nor at a later colon.
  /^[^:]*:(?:\u00a0|[ \t]+\u00a0(?=[\s"']|$))/,
  // Before a comment, or within an anchor.
  /\u00a0(?=#)|[:-] &[\w-]+\u00a0/,
  // After a closing quote.
  /\0[ \t]*\u00a0/,
];

/** The error text for the character at `at`; undefined if that is not a no-break space. */
export function pastedSpaceProblem(text: string, at: number): string | undefined {
  if (text.charAt(at).search(NO_BREAK_SPACES) < 0) return undefined;
  const code = text.charCodeAt(at).toString(16).toUpperCase().padStart(4, "0");
  return /\p{Cf}/u.test(text[at]!)
    ? `an invisible character (U+${code}) does not belong here`
    : `a no-break space (U+${code}) is used in place of a space`;
}

/**
 * The index of a no-break space that stands where YAML needs a blank; undefined if there is none.
 */
export function pastedSpaceInYaml(text: string): number | undefined {
  if (text.search(NO_BREAK_SPACES) < 0) return undefined;
  let start = 0;
  for (const line of structureOf(text).replaceAll(NO_BREAK_SPACES, "\u00a0").split("\n")) {
    for (const place of MISPLACED) {
      const found = place.exec(line);
      if (found !== null) return start + found.index + found[0].length - 1;
    }
    start += line.length + 1;
  }
  return undefined;
}

/**
 * Masks the parts of YAML in which any character is allowed, and keeps the length of the text.
 * Quoted strings become NULs, and block scalars and comments become spaces. Each item in brackets
 * or braces starts a new line.
 */
function structureOf(text: string): string {
  let structure = "";
  let isScalar = false;
  let isBlock = false;
  for (const token of new Lexer().lex(text)) {
    const type = isScalar ? undefined : CST.tokenType(token);
    if (isScalar) {
      structure += isBlock ? token.replaceAll(/[^\n]/g, " ") : token;
      isScalar = isBlock = false;
    } else if (type === "scalar") isScalar = true;
    else if (type !== "doc-mode" && type !== "flow-error-end") {
      isBlock ||= type === "block-scalar-header";
      structure += FILLERS[type ?? ""]?.repeat(token.length) ?? token;
    }
  }
  return structure;
}

const FILLERS: Readonly<Record<string, string>> = {
  "single-quoted-scalar": "\0",
  "double-quoted-scalar": "\0",
  comment: " ",
  "flow-map-start": "\n",
  "flow-seq-start": "\n",
  comma: "\n",
};

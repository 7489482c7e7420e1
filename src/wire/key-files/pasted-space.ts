/**
 * Text that is copied from a web page may have no-break spaces where it shows spaces. No format
 * takes them for blanks, and YAML often reads such a file without an error, as other keys. The same
 * goes for a space of no width, and for the byte order mark of a file that was appended to another.
 */
import { CST, Lexer } from "yaml";

const NO_BREAK_SPACES = /[\u00a0\u2007\u202f\u200b\ufeff]/g;

/** Each ends with a no-break space that was meant as a blank, in a line of `structureOf`. */
const MISPLACED: readonly RegExp[] = [
  // In the indentation, or behind the dash of a list.
  /^[ \t-]*\u00a0/,
  // Behind the colon of a name, but not as the first character of a value, nor at a later colon.
  /^[^:]*:(?:\u00a0|[ \t]+\u00a0(?=[\s"']|$))/,
  // Before a comment, or within an anchor.
  /\u00a0(?=#)|[:-] &[\w-]+\u00a0/,
  // Behind a closing quote.
  /\0[ \t]*\u00a0/,
];

/** What to say of the character at an index of the text; undefined if it is no no-break space. */
export function pastedSpaceProblem(text: string, at: number): string | undefined {
  if (text.charAt(at).search(NO_BREAK_SPACES) < 0) return undefined;
  const code = text.charCodeAt(at).toString(16).toUpperCase().padStart(4, "0");
  return /\p{Cf}/u.test(text[at]!)
    ? `an invisible character (U+${code}) does not belong here`
    : `a no-break space (U+${code}) stands in place of a space`;
}

/** The index of a no-break space that stands where YAML wants a blank. */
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
 * A text of the same length without what may hold any character: quoted texts become NULs, and
 * blocks and comments blanks. Each item in brackets or braces begins a line.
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

/** Turns the bytes of a text file that a user has saved into text. */

type Encoding = "utf-8" | "utf-16le" | "utf-16be";

/** The encoding that a byte order mark at the beginning of a text names; UTF-8 without a mark. */
export function encodingOf([first, second]: Uint8Array): Encoding {
  if (first === 0xff && second === 0xfe) return "utf-16le";
  return first === 0xfe && second === 0xff ? "utf-16be" : "utf-8";
}

/** For a file that a program gets as it is. Windows PowerShell writes UTF-16 for `>`. */
export function utf16Problem(bytes: Uint8Array): string | undefined {
  return encodingOf(bytes) === "utf-8" ? undefined : "is in UTF-16: save the file as UTF-8";
}

/** A file is not text in its encoding. The message shows none of the file's content. */
export class DecodeError extends Error {
  /** For example `line 2, column 3: the file is not in UTF-8`. */
  readonly problem: string;

  constructor(problem: string, file: string | undefined) {
    super(`${file === undefined ? "" : `${file}: `}${problem}; save the file as UTF-8`);
    this.problem = problem;
  }
}

/** With `fatal`, it throws for invalid bytes. Without, it gives U+FFFD for them. */
type Decode = (bytes: Uint8Array, options: { readonly fatal: boolean }) => string;

interface DecodeOptions {
  /** The name with which an error's message begins. */
  readonly file?: string;
  /** A label of the WHATWG Encoding Standard, such as `gbk`. By default, `encodingOf` the bytes. */
  readonly encoding?: string;
  /** Matches characters that count as invalid bytes, although the decoder accepts them. */
  readonly invalid?: RegExp | undefined;
  /** Decodes `encoding` in place of `TextDecoder`. */
  readonly decode?: Decode | undefined;
}

/**
 * The text of a file, without its byte order mark. Throws `DecodeError` for bytes that are invalid
 * in the encoding, and for NUL.
 */
export function decodeText(
  bytes: Uint8Array,
  { file, encoding = encodingOf(bytes), invalid, decode = builtIn(encoding) }: DecodeOptions = {},
): string {
  const fail = (textBefore: string, problem: string): never => {
    throw new DecodeError(`${placeAfter(textBefore)}: ${problem}`, file);
  };
  const wrongEncoding = `the file is not in ${encoding.toUpperCase()}`;
  let text: string;
  try {
    text = decode(bytes, { fatal: true });
  } catch {
    // The decoder's error has no position. A U+FFFD of the file itself marks damaged text too.
    return fail(decode(bytes, { fatal: false }).split("\uFFFD", 1)[0]!, wrongEncoding);
  }
  const invalidAt = invalid === undefined ? -1 : text.search(invalid);
  if (invalidAt >= 0) fail(text.slice(0, invalidAt), wrongEncoding);
  const nulAt = text.indexOf("\0");
  if (nulAt >= 0) fail(text.slice(0, nulAt), "a NUL byte, as in UTF-16 without a byte order mark");
  return text;
}

function builtIn(encoding: string): Decode {
  return (bytes, options) => new TextDecoder(encoding, options).decode(bytes);
}

/** The line and the column of the character that follows `text`. */
function placeAfter(text: string): string {
  const lines = text.split(/\r\n?|\n/);
  return `line ${lines.length}, column ${Array.from(lines.at(-1)!).length + 1}`;
}

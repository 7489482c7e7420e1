import { bytesToAnyText, bytesToKey, encodingOf, quoteText } from "../../common/base/index.ts";
import { KeyFileError } from "./entry.ts";
import { pastedSpaceProblem } from "./pasted-space.ts";

const WARNINGS_MAX = 10;

/** Gets a warning. One about a place in the file begins with its line and column. */
export type Warn = (warning: string) => void;

/** A file is in another encoding than the readers expect. */
export class EncodingError extends KeyFileError {
  /** An encoding that the file may have. */
  readonly example: string;

  constructor(message: string, example: string) {
    super(message);
    this.example = example;
  }
}

/** The text of a file, and errors that name a place in it. */
export class Source {
  /** Without a byte order mark. Each line ends with a line feed alone. */
  readonly text: string;
  /**
   * The file is stored as it is, and not cut into keys. The readers then allow all that parses,
   * and their errors repeat no name, since the names are a part of the stored value.
   */
  readonly isWhole: boolean;

  /** Reads UTF-8, or UTF-16 after a byte order mark. Throws `KeyFileError`. */
  constructor(bytes: Uint8Array, { isWhole = false } = {}) {
    this.isWhole = isWhole;
    this.text = decode(bytes)
      .replace(/^\uFEFF/, "")
      .replaceAll(/\r\n?/g, "\n");
    const nul = this.text.indexOf("\0");
    if (nul >= 0) {
      const problem = "a NUL byte, as in UTF-16 without a byte order mark";
      const example = bytes.indexOf(0) % 2 === 0 ? "utf-16be" : "utf-16le";
      throw new EncodingError(`${this.placeOf(nul)}: ${problem}`, example);
    }
    const stray = this.text.search(/\p{Surrogate}/u);
    if (stray >= 0) {
      // Two Chinese characters are four bytes above ASCII, which Latin text rarely has in a row.
      const example = /[\x80-\xff]{4}/.test(bytesToKey(bytes)) ? "gbk" : "windows-1252";
      throw new EncodingError(`${this.placeOf(stray)}: the file is not in UTF-8`, example);
    }
  }

  /** What a sticky expression matches at an index of the text. */
  match(expression: RegExp, at: number): string | undefined {
    expression.lastIndex = at;
    return expression.exec(this.text)?.[0];
  }

  /** Throws `KeyFileError` for an index of the text. */
  fail(at: number, problem: string): never {
    // No format has such a first line, and each parser would blame something else.
    if (this.text.startsWith("```"))
      throw new KeyFileError(`${this.placeOf(0)}: remove the code fence of Markdown`);
    throw new KeyFileError(`${this.placeOf(at)}: ${problem}`);
  }

  /** Returns a function that warns of an index of the text. Only the first few warnings are told. */
  warner(warn: Warn | undefined): (at: number, warning: string) => void {
    let warnings = 0;
    return (at, warning) => {
      if (warnings > WARNINGS_MAX) return;
      const text = warnings++ < WARNINGS_MAX ? warning : "more warnings from here on are not shown";
      warn?.(`${this.placeOf(at)}: ${text}`);
    };
  }

  /** The line and the column of an index of the text. */
  placeOf(at: number): string {
    const lines = this.#linesBefore(at);
    const column = Array.from(lines.at(-1)!).length + 1;
    return `line ${lines.length}, column ${column}`;
  }

  /** Fails if a no-break space stands at an index where the format allows a blank. */
  refusePastedSpace(at: number): void {
    const problem = pastedSpaceProblem(this.text, at);
    if (problem !== undefined) this.fail(at, problem);
  }

  #linesBefore(at: number): string[] {
    return this.text.slice(0, at).split("\n");
  }

  /**
   * Returns a function that records where a name occurs, and fails if the name occurs again.
   * `advice` ends that error.
   */
  uniqueNames(advice = ""): (name: string, at: number) => void {
    const places = new Map<string, number>();
    return (name, at) => {
      const first = places.get(name);
      places.set(name, at);
      if (first === undefined) return;
      const line = this.#linesBefore(first).length;
      const shown = this.isWhole ? "this name" : quoteText(name);
      this.fail(at, `${shown} is set in line ${line} already${advice}`);
    };
  }
}

function decode(bytes: Uint8Array): string {
  const encoding = encodingOf(bytes);
  if (encoding === "utf-8") return bytesToAnyText(bytes);
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    throw new KeyFileError("the file has the byte order mark of UTF-16, but is not in UTF-16");
  }
}

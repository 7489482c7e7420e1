/**
 * A schema's patterns are JavaScript's. re2js matches them in linear time wherever it gives the
 * same answer. The rest, such as lookaheads, goes to V8, where only the limit on CPU time holds.
 */
import { RE2JS } from "re2js";

export interface Pattern {
  test(text: string): boolean;
  /** ajv tells patterns apart by this text. */
  toString(): string;
}

/** Both accept these, with other meanings: `[]`, `[^]`, `[:`, back references and surrogates. */
const OTHER_MEANING = /\[\^?\]|\[:|\\[1-9k]|\\u\{?[dD][89a-fA-F]|\p{Cs}/u;
/** The characters for which `\s` or `.` differ between the two, and halves of surrogate pairs. */
const OTHER_CLASS = /[^\S \t\n\f]|\p{Cs}/u;

/** Throws SyntaxError. */
export function compilePattern(source: string): Pattern {
  let native: RegExp;
  try {
    native = new RegExp(source, "u");
  } catch {
    // zod passes on patterns that were written without the flag, such as `[\w-.]`.
    return new RegExp(source);
  }
  let linear: Pick<Pattern, "test"> | undefined;
  return {
    test: (text) => (OTHER_CLASS.test(text) ? native : (linear ??= linearOr(native))).test(text),
    toString: () => String(native),
  };
}

function linearOr(native: RegExp): Pick<Pattern, "test"> {
  if (OTHER_MEANING.test(native.source)) return native;
  try {
    return RE2JS.compile(RE2JS.translateRegExp(native.source));
  } catch {
    return native;
  }
}

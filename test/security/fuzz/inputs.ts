/**
 * Inputs for parsers, made from a valid sample. Texts are byte strings: one character for each
 * byte. A sample is a tree, so that the lengths around a part stay right when the part is
 * stretched.
 */
import type { Prng } from "../../../src/common/base/index.ts";

export type Part = string | Group;

interface Group {
  readonly parts: readonly Part[];
  /** Puts brackets, or a tag and a length, around the parts. */
  readonly wrap: (content: string) => string;
}

export const wrapped = (wrap: Group["wrap"], ...parts: Part[]): Part => ({ wrap, parts });
export const row = (...parts: Part[]): Part => wrapped((content) => content, ...parts);
/** A text whose parts are separated by "|". */
export const split = (text: string): Part => row(...text.split("|"));

export function textOf(part: Part): string {
  return typeof part === "string" ? part : part.wrap(part.parts.map(textOf).join(""));
}

/**
 * Makes an input that is about `bytes` longer than the sample. `tail` follows the stretched part.
 */
export type Stretch = (bytes: number, tail: string) => string;

/** Every way to stretch one part: each part repeated, and each group nested in itself. */
export function* stretchesOf(part: Part): Generator<Stretch> {
  const text = textOf(part);
  if (text !== "") yield (bytes, tail) => text.repeat(Math.ceil(bytes / text.length)) + tail;
  if (typeof part === "string") return;
  if (part.wrap("") !== "") {
    yield (bytes, tail) => {
      let nested = text + tail;
      while (nested.length < bytes) nested = part.wrap(nested);
      return nested;
    };
  }
  for (const [i, inner] of part.parts.entries()) {
    for (const stretch of stretchesOf(inner)) {
      yield (bytes, tail) => textOf({ ...part, parts: part.parts.with(i, stretch(bytes, tail)) });
    }
  }
}

const TELLING_BYTES = '\0\t\n\r "%,-.01:;=[\\]x{}\x7f\x80\xff';

/** A byte that often has a meaning. After a long run, it makes a parser give up or go back. */
export function oddByte(prng: Prng): string {
  return prng.oneIn(4)
    ? String.fromCharCode(prng.below(256))
    : TELLING_BYTES[prng.below(TELLING_BYTES.length)]!;
}

/** The text with a few bytes inserted, replaced or removed, and sometimes without its end. */
export function damaged(sample: string, prng: Prng): string {
  let text = sample;
  do {
    const at = prng.below(text.length + 1);
    text =
      text.slice(0, at) + (prng.oneIn(4) ? "" : oddByte(prng)) + text.slice(at + prng.below(3));
  } while (prng.oneIn(2));
  return prng.oneIn(8) ? text.slice(0, prng.below(text.length)) : text;
}

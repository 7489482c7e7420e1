/** Recognizes a message in a query, which may be a part of the message or a whole log line. */
import { termOf, wordsOf } from "./words.ts";

/** Many messages begin with these words, and people often leave them out. */
const PREFIX = /^(?:(?:Error|etcdserver|quord|mvcc|auth|grpc|x509|tls): )+/;
/** So many words in a row do not match by chance. */
const TELLING_WORDS = 5;
/** A shorter single word, such as `backup`, is too common to stand for a message. */
const TELLING_LETTERS = 12;

export interface Message {
  readonly words: readonly string[];
  /** The words without the prefix, in the pieces between the parts that vary. */
  readonly pieces: readonly (readonly string[])[];
}

export function messageOf(text: string): Message {
  const rest = text.replace(PREFIX, "");
  // One word, as in `quord: policy …`, needs its prefix to be recognized.
  const pieces = (wordsOf(rest).length > 1 ? rest : text).split("…").map(wordsOf);
  return { words: wordsOf(text), pieces: pieces.filter(({ length }) => length > 0) };
}

/**
 * How well the words of a query match: 0 for not at all, else the number of matching words plus
 * the share of the message that they cover.
 */
export function matchOf(query: readonly string[], { words, pieces }: Message): number {
  const own = pieces.flat();
  const run = longestRun(query, words);
  if (own.length === 0 || run === 0) return 0;
  const isTelling = own.length > 1 || own[0]!.length >= TELLING_LETTERS || query.length === 1;
  if (isTelling && pieces.every((piece) => longestRun(query, piece) === piece.length)) {
    return Math.max(run, own.length) + 1;
  }
  // "take a snapshot" names a task, although it is also a part of "cannot take a snapshot".
  const termsNeeded = query[0] === own[0] ? 2 : 3;
  const isPart = run === query.length && query.filter(termOf).length >= termsNeeded;
  return isPart || run >= TELLING_WORDS ? run + run / (words.length + 1) : 0;
}

/** The greatest number of words that both lists have in a row. */
function longestRun(a: readonly string[], b: readonly string[]): number {
  let longest = 0;
  for (let i = 0; i < a.length; i++) {
    for (let j = 0; j < b.length; j++) {
      let run = 0;
      while (i + run < a.length && a[i + run] === b[j + run]) run++;
      longest = Math.max(longest, run);
    }
  }
  return longest;
}

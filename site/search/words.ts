/** Splits pages and queries into words in the same way. */
import { stemmer } from "stemmer";

/** A question has these words whatever it asks about. */
const FILLERS: ReadonlySet<string> = new Set(
  `a about an and any are as at be by can could do does for from get has have how i if in into is it
  its me my of on or our s should so that the their there this to want was we what when where which
  why will with would you your`.split(/\s+/),
);

/** The manual's word for each word that users of other stores type in its place. */
const SYNONYMS: ReadonlyMap<string, string> = new Map(
  Object.entries({
    auth: "authentication",
    cert: "certificate",
    config: "configuration",
    db: "database",
    defrag: "defragmentation",
    env: "environment",
    folder: "directory",
    k8s: "kubernetes",
    majority: "quorum",
    max: "maximum",
    node: "member",
    recover: "recovery",
    ssl: "tls",
    txn: "transaction",
  }).map(([word, ours]) => [stemmer(word), stemmer(ours)]),
);

const WORD = /\p{Script=Han}+|(?:(?!\p{Script=Han})[\p{L}\p{N}])+/gu;

/** Chinese has no spaces, so each pair of neighbouring characters counts as a word. */
export function wordsOf(text: string): string[] {
  // An input method can type wide Latin letters. Node.js must not count as a node of a cluster.
  const lower = text.normalize("NFKC").toLowerCase().replaceAll("node.js", "nodejs");
  return (lower.match(WORD) ?? []).flatMap((word) => {
    if (word.length < 3 || !/^\p{Script=Han}/u.test(word)) return [word];
    return Array.from({ length: word.length - 1 }, (_, at) => word.slice(at, at + 2));
  });
}

/** What the index stores for a word: its stem, or nothing for a filler. */
export function termOf(word: string): string | null {
  if (FILLERS.has(word)) return null;
  const stem = stemmer(word);
  return SYNONYMS.get(stem) ?? stem;
}

export const termsOf = (text: string): string[] =>
  wordsOf(text).flatMap((word) => termOf(word) ?? []);

/**
 * The site's search. VitePress's own search takes only 64 characters and ignores the order of
 * words, so it cannot find the section for a pasted log line.
 */
import MiniSearch from "minisearch";
import { matchOf, type Message, messageOf } from "./messages.ts";
import { termOf, termsOf, wordsOf } from "./words.ts";

export interface Section {
  /** From the site's base, with the anchor. */
  readonly address: string;
  readonly heading: string;
  /** The headings above this one. */
  readonly trail: readonly string[];
  readonly question: string;
  /** The inline code of the heading, and that of the text. */
  readonly headingCode: readonly string[];
  readonly code: string[];
  /** Paragraphs, rows of tables and lines of code. */
  readonly lines: string[];
}

export interface Hit {
  readonly section: Section;
  readonly excerpt: string;
}

/** A section of this page comes first if the query has its message. */
const SYMPTOMS = "docs/guides/symptoms.html";

/** The first pattern that matches a section's address gives the factor of its score. */
const WEIGHTS: readonly (readonly [RegExp, number])[] = [
  [/^docs\/(?:internals|design|ARCHITECTURE|README)|^CHANGELOG|^CONTRIBUTING/, 0.25],
  [/^docs\/reference\/(?:client|testing)-api/, 0.5],
  [/^docs\/guides\/symptoms/, 0.8],
  [/^docs\/(?:guides|tutorials|glossary|guarantees)/, 1],
  [/^/, 0.8],
];

/** The rest of a longer query is ignored, so that a pasted file does not freeze the page. */
const QUERY_CHARS_MAX = 2_000;
const EXCERPT_CHARS = 200;

export class Search {
  readonly #sections: readonly Section[];
  readonly #index = new MiniSearch({
    fields: ["heading", "trail", "question", "text"],
    tokenize: wordsOf,
    processTerm: termOf,
  });
  /** A message in a heading beats one that a text only mentions. */
  readonly #messages: { id: number; message: Message; bonus: number }[] = [];

  constructor(sections: readonly Section[]) {
    this.#sections = sections;
    for (const [id, section] of sections.entries()) {
      const { address, heading, trail, question, headingCode, code, lines } = section;
      this.#index.add({ id, heading, question, trail: trail.join(" "), text: lines.join(" ") });
      if (!address.startsWith(SYMPTOMS)) continue;
      for (const text of headingCode)
        this.#messages.push({ id, message: messageOf(text), bonus: 1 });
      for (const text of code.filter(isMessage)) {
        this.#messages.push({ id, message: messageOf(text), bonus: 0 });
      }
    }
  }

  find(wholeQuery: string, count: number): Hit[] {
    // One character can become 18 in its normal form, so the limit applies to that form.
    const query = wholeQuery.normalize("NFKC").slice(0, QUERY_CHARS_MAX);
    const ids = new Set([...this.#byMessage(query), ...this.#byWords(query)]);
    return [...ids].slice(0, count).map((id) => {
      const section = this.#sections[id]!;
      return { section, excerpt: excerptOf(section, query) };
    });
  }

  #byMessage(query: string): number[] {
    const words = wordsOf(query);
    return this.#messages
      .map(({ id, message, bonus }) => ({ id, bonus, match: matchOf(words, message) }))
      .filter(({ match }) => match > 0)
      .sort((a, b) => b.match + b.bonus - a.match - a.bonus)
      .map(({ id }) => id);
  }

  #byWords(query: string): number[] {
    const results = this.#index.search(query, {
      boost: { heading: 3, question: 1.5, trail: 1.2 },
      // The last word may be unfinished, and a long word may have a typo.
      prefix: (_term, at, terms) => at === terms.length - 1,
      fuzzy: (term) => (term.length > 5 ? 1 : false),
      weights: { prefix: 0.2, fuzzy: 0.15 },
      boostDocument: (id: number) =>
        WEIGHTS.find(([pattern]) => pattern.test(this.#sections[id]!.address))![1],
    });
    const phrase = termsOf(query);
    return results
      .slice(0, 60)
      .map(({ id, score }) => ({ id, score: score * phraseFactor(this.#sections[id]!, phrase) }))
      .sort((a, b) => b.score - a.score)
      .map(({ id }) => id);
  }
}

/** The texts of the symptoms also have commands and flags as inline code. */
const isMessage = (code: string): boolean =>
  code.includes(" ") && !/^(?:-|(?:quord|etcd)(?:ctl|utl)? )/.test(code);

/**
 * 3 if the heading is the query. Otherwise from 1 to 2, by the share of the query's neighbouring
 * terms that are also neighbours in the section.
 */
function phraseFactor({ heading, lines }: Section, phrase: readonly string[]): number {
  if (termsOf(heading).join() === phrase.join()) return 3;
  if (phrase.length < 2) return 1;
  const text = ` ${termsOf([heading, ...lines].join(" ")).join(" ")} `;
  const pairs = phrase.slice(1).filter((term, at) => text.includes(` ${phrase[at]} ${term} `));
  return 1 + pairs.length / (phrase.length - 1);
}

/** The first of the sentences that have the most terms of the query, with what follows it. */
function excerptOf({ heading, lines }: Section, query: string): string {
  const inHeading = new Set(termsOf(heading));
  const wanted = new Set(termsOf(query).filter((term) => !inHeading.has(term)));
  const sentences = lines.flatMap((line) => line.split(/(?<=[.?]) |(?<=。)/));
  const counts = sentences.map((one) => new Set(termsOf(one).filter((t) => wanted.has(t))).size);
  const text = sentences.slice(counts.indexOf(Math.max(...counts))).join(" ");
  return text.length > EXCERPT_CHARS ? `${text.slice(0, EXCERPT_CHARS)}…` : text;
}

/** Schemas and keys come from users, so the texts that repeat them are kept short and printable. */
import { quoteText, readableText } from "../../common/base/index.ts";

const NAME_LENGTH_MAX = 64;
const SENTENCE_LENGTH_MAX = 400;
const LISTED_MAX = 10;

export function quoted(name: string): string {
  return quoteText(cut(name, NAME_LENGTH_MAX));
}

/** The first few values as JSON, with commas between them. */
export function listed(values: readonly unknown[]): string {
  const shown = values.slice(0, LISTED_MAX).map((each) => JSON.stringify(each));
  if (values.length > LISTED_MAX) shown.push("...");
  return shown.map((each) => cut(each, NAME_LENGTH_MAX)).join(", ");
}

export function printable(sentence: string): string {
  return readableText(cut(sentence, SENTENCE_LENGTH_MAX));
}

/** The sentence for a broken rule. */
export function broken(keyword: string, demand: string): string {
  return `${demand} (${keyword})`;
}

/** The sentence for `anyOf` or `oneOf`, from the sentences of its branches. */
export function alternatives(problems: readonly string[]): string {
  const distinct = [...new Set(problems)].map((each) => cut(each, SENTENCE_LENGTH_MAX));
  return [...distinct.slice(0, 3), ...(distinct.length > 3 ? ["..."] : [])].join(", or ");
}

/** What `additionalProperties: false` demands beside these `properties` and `patternProperties`. */
export function allowedNames(named: object = {}, patterns: object = {}): string {
  const names = Object.keys(named);
  const like = Object.keys(patterns);
  const kinds = [listed(names), like.length > 0 ? `names that match ${listed(like)}` : ""];
  return `the schema allows ${kinds.filter(Boolean).join(" and ") || "no names"}`;
}

function cut(text: string, lengthMax: number): string {
  return (text.length > lengthMax ? `${text.slice(0, lengthMax)}...` : text).toWellFormed();
}

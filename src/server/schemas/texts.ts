/** Schemas and keys come from users, so the texts that repeat them are kept short and printable. */
import type { ErrorObject } from "ajv";
import { quoteText, readableText } from "../../common/base/index.ts";

const NAME_LENGTH_MAX = 64;
const SENTENCE_LENGTH_MAX = 400;
const LISTED_MAX = 10;
const COMPARISONS = { minimum: ">=", maximum: "<=", exclusiveMinimum: ">", exclusiveMaximum: "<" };

export function quoted(name: string): string {
  return quoteText(cut(name, NAME_LENGTH_MAX));
}

/** The first few values as JSON, with commas between them. */
function listed(values: readonly unknown[]): string {
  const shown = values.slice(0, LISTED_MAX).map((each) => JSON.stringify(each));
  if (values.length > LISTED_MAX) shown.push("...");
  return shown.map((each) => cut(each, NAME_LENGTH_MAX)).join(", ");
}

export function printable(sentence: string): string {
  return readableText(cut(sentence, SENTENCE_LENGTH_MAX));
}

/** The sentence for a broken rule. */
export function broken(keyword: string, demand: string): string {
  return `${demand} (${keyword === "types" ? "type" : keyword})`;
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

/** What the rule demands that an error of ajv is about. It repeats no part of the value. */
export function demandOf({ keyword, message, params, schema, parentSchema }: ErrorObject): string {
  switch (keyword) {
    case "type":
    case "types":
      return `must be ${[schema].flat().join(" or ")}`;
    case "minimum":
    case "maximum":
    case "exclusiveMinimum":
    case "exclusiveMaximum":
      return `must be ${params.comparison ?? COMPARISONS[keyword]} ${listed([schema])}`;
    case "unevaluatedProperties":
      return "has a property that the schema does not allow";
    case "enum":
      return `must be one of ${listed(schema as unknown[])}`;
    case "const":
      return `must be ${listed([schema])}`;
    case "multipleOf":
      return `must be a multiple of ${listed([schema])}`;
    case "uniqueItems":
      return "must not have equal items";
    case "false schema":
      return "is not allowed";
    case "additionalProperties": {
      const allowed = allowedNames(parentSchema?.properties, parentSchema?.patternProperties);
      return `has an unknown property; ${allowed}`;
    }
    default:
      return message!;
  }
}

function cut(text: string, lengthMax: number): string {
  return (text.length > lengthMax ? `${text.slice(0, lengthMax)}...` : text).toWellFormed();
}

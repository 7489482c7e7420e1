/** Tells a field that is missing now, for which conditions may ask, from one that cannot exist. */
import { Drop, Tokenizer, TypeGuards } from "liquidjs";
import { allJsonLists, isDictionary } from "./values.ts";

const OF_INSTANCE = ["address", "host", "port", "is_ip", "tags", "metadata"];
const OF_LIST = /^(?:-?\d+|first|last|size|null|undefined)$/;
/** Matches a bracket that holds no literal. Captures the name, or the `]`, before it. */
const COMPUTED_INDEX = /\[(?<=([\p{L}\p{N}_-]+|\])\[)(?!\s*["'\d-])/gu;

/**
 * What stands before each computed index of a template: `a` for `a[n]`, and `]` for `a[0][n]`.
 * This reads the text, as Liquid's analysis skips parentheses and the expression of `where_exp`.
 */
export function indexedIn(text: string): Set<string> {
  const tags = new Tokenizer(text).readTopLevelTokens().filter((it) => !TypeGuards.isHTMLToken(it));
  const matches = tags.flatMap((tag) => Array.from(tag.getText().matchAll(COMPUTED_INDEX)));
  return new Set(matches.map((match) => match[1]!));
}

export function instanceProblem(field: string): string | undefined {
  return OF_INSTANCE.includes(field) ? undefined : `an instance has ${OF_INSTANCE.join(", ")}`;
}

/**
 * Why a value that lacks a field can never have it. Undefined if the value's shape depends on what
 * is stored. `parent` is the value that holds this one.
 */
export function fieldProblem(value: unknown, field: string, parent: unknown): string | undefined {
  if (isRecord(value) && "is_ip" in value) return instanceProblem(field);
  if (value instanceof Drop && "rindex0" in value) {
    return "forloop has index, index0, rindex, rindex0, first, last, length and parentloop";
  }
  if (OF_LIST.test(field) || isDictionary(value)) return undefined;
  if (Array.isArray(value) && !allJsonLists.has(value)) {
    const isPair = /^(?:key|name|value)$/i.test(field);
    return isPair ? "a pair has [0] and [1]" : "a list has only items, first, last and size";
  }
  if (isRecord(value) && "items" in value && field !== "name") return "a group has name and items";
  return isRecord(parent) && "is_ip" in parent
    ? "this part of an instance has no fields"
    : undefined;
}

/** Stored maps have no prototype, so an ordinary object was made by the agent or by a filter. */
function isRecord(value: unknown): value is object {
  return value instanceof Object && Object.getPrototypeOf(value) === Object.prototype;
}

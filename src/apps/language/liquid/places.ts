/**
 * Places where another reader, such as a shell, would change a quoted value. JSON has a second
 * spelling for each character, which avoids that. A value in any other format is refused there.
 */
import { AssignTag, type Template as Part, type Token, TypeGuards, type Value } from "liquidjs";
import { type Assignment, reachingAssignments, variableOf } from "./assignments.ts";
import { allParts, writtenBy } from "./parts.ts";
import { coded, ESCAPED_IN_YAML, WRITING_FILTERS } from "./quoting.ts";
import type { Surrounding } from "./surroundings.ts";

export interface Place {
  /** Finds what the other reader would change in the result of a filter. */
  readonly harmful: Pick<RegExp, typeof Symbol.search>;
  /** The character after the result, with which a last `$` or backslash may become harmful. */
  readonly next: string;
  /** Why a harmful result is refused. Without this, it is escaped. */
  readonly refusal?: string;
}

/** By the token of the filter whose result is written there. */
export type Places = ReadonlyMap<Token, readonly Place[]>;

const IN_DOUBLE_QUOTES = /`|\$[\w{([@*#?$!-]/;
const IN_HERE_DOCUMENT = /`|\$[\w{([@*#?$!-]|\\[\\$\n]/;
/** After `NAME=`, or after a word and a space, the reader is unlikely to decode JSON's escapes. */
const BEFORE_WORD = /(?:\w=|[\w"')][ \t]{1,80})$/;
/** These filters leave a quoted value as it is. */
const KEEPING = /^(?:raw|append|prepend|default|[lr]?strip|strip_newlines|(?:replace|remove)\w*)$/;
const EXPANDED =
  "the shell would change a $, a backquote or a backslash of the value: set a variable with " +
  "| shell, use a here-document with <<'END', or add | raw if this is meant";
const ENDED =
  "the shell would end the here-document at a line of the value: set a variable with | shell";

export function placesOf(parts: readonly Part[], all: readonly Surrounding[], target = ""): Places {
  const reaching = reachingAssignments(parts);
  const places = new Map<Token, Place[]>();
  for (const surrounding of all) {
    // A value may be quoted in an `assign` or a `capture`, and be written later.
    const values = new Map([[surrounding.part, surrounding.value]]);
    for (const [part, { filters, initial }] of values) {
      const at = filters.findLastIndex(({ name }) => !KEEPING.test(name));
      const filter = filters[at];
      if (filter !== undefined && Object.hasOwn(WRITING_FILTERS, filter.name)) {
        const found = [placeOf(filter.name, part, surrounding, target), endOf(surrounding)];
        if (!places.has(filter["token"])) places.set(filter["token"], []);
        places.get(filter["token"])!.push(...found.filter((place) => place !== undefined));
      }
      const added = filters.slice(at + 1).flatMap(({ args }) => args);
      for (const token of filter === undefined ? [...initial.postfix, ...added] : added) {
        if (Array.isArray(token)) continue;
        const sources = reaching.get(part)!.filter((it) => variableOf(it) === token.getText());
        for (const [source, value] of sources.flatMap(valuesOf)) values.set(source, value);
      }
    }
  }
  return places;
}

/** The expressions whose results an assignment stores, each with the part that has it. */
function valuesOf(assignment: Assignment): (readonly [Part, Value])[] {
  if (assignment instanceof AssignTag)
    return [[assignment, [...assignment.arguments()][0] as Value]];
  return allParts(assignment.templates).flatMap((part) => {
    const value = writtenBy(part);
    return value === undefined ? [] : [[part, value] as const];
  });
}

/** `source` is the part that has the filter. */
function placeOf(
  filter: string,
  source: Part,
  surrounding: Surrounding,
  target: string,
): Place | undefined {
  const { value, before, next, open, hereDocument, isInScript } = surrounding;
  const isJson = filter === "json" || filter === "yaml";
  const isRaw = value.filters.at(-1)?.name === "raw";
  // With `replace: "$", …`, the template escapes the value for the shell itself.
  const isTrusted =
    isRaw ||
    value.filters.some(
      ({ name, args: [from] }) =>
        name === "replace" && TypeGuards.isQuotedToken(from) && from.content === "$",
    );
  const escape = (harmful: RegExp): Place | undefined => (isJson ? { harmful, next } : undefined);
  const refuse = (harmful: RegExp): Place | undefined =>
    isInScript && !isTrusted ? { harmful, next, refusal: EXPANDED } : undefined;
  if (isJson && open === "'") {
    // Branches can hide that the quotes are closed, so a script gets no bare `$` there either.
    return escape(hereDocument === "expanding" ? /['$`\\]/ : isInScript ? /['$`]/ : /'/);
  }
  if (/\.(?:tf|tfvars|hcl)$/.test(target) && !isInScript) {
    // An expression that has `${` or `%{` itself either means it, or escapes it with `replace`.
    const text = source.token.getText();
    if (text.includes("${")) return text.includes("%{") ? undefined : escape(/%\{/);
    return escape(text.includes("%{") ? /\$\{/ : /[$%]\{/);
  }
  if (hereDocument === "expanding") {
    const isDecoded = isJson && (filter === "yaml" || isRaw || !BEFORE_WORD.test(before));
    return isDecoded || !isInScript ? escape(IN_HERE_DOCUMENT) : refuse(IN_HERE_DOCUMENT);
  }
  if (isInScript && !hereDocument)
    return isJson && open !== "#" ? refuse(IN_DOUBLE_QUOTES) : undefined;
  return /\.ya?ml$/.test(target) ? escape(ESCAPED_IN_YAML) : undefined;
}

/** After a line that ends the here-document, the shell would run the rest as commands. */
function endOf({ value, before, next, endWords, isInScript }: Surrounding): Place | undefined {
  if (!isInScript || endWords.length === 0 || value.filters.at(-1)?.name === "raw")
    return undefined;
  const search = (text: string): number => {
    let start = 0;
    for (const line of text.split("\n").slice(0, -1)) {
      const isWhole = start > 0 || before.trim() === "";
      // The harm begins with the line break before the word.
      if (isWhole && endWords.includes(line.trimStart())) return Math.max(0, start - 1);
      start += line.length + 1;
    }
    return -1;
  };
  return { harmful: { [Symbol.search]: search }, next, refusal: ENDED };
}

/** The result of a filter, spelled so that it arrives whole. Throws if it has no such spelling. */
export function fitted(literal: string, places: readonly Place[]): string {
  const harmed = places.filter(({ harmful, next }) => {
    const at = (literal + next).search(harmful);
    return at >= 0 && at < literal.length;
  });
  if (harmed.length === 0) return literal;
  for (const { refusal } of harmed) if (refusal !== undefined) throw new Error(refusal);
  return literal.replace(/\\\\|[<'$`]|%(?=\{)/g, coded).replace(ESCAPED_IN_YAML, coded);
}

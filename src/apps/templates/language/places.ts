/**
 * Places where another reader, such as a shell, would change a quoted value. JSON has a second
 * spelling for each character, which avoids that. A value in any other format is refused there.
 */
import { AssignTag, type Template as Part, type Token, TypeGuards, type Value } from "liquidjs";
import { allParts } from "./parts.ts";
import { coded, ESCAPED_IN_YAML, WRITING_FILTERS } from "./quoting.ts";
import type { Surrounding } from "./surroundings.ts";

export interface Place {
  /** Finds what the other reader would change in the result of a filter. */
  readonly harmful: RegExp;
  readonly remedy: "escape" | "refuse";
}

/** By the token of the filter whose result is written there. */
export type Places = ReadonlyMap<Token, Place>;

const IN_DOUBLE_QUOTES = /`|\$[\w{([@*#?$!-]/;
const IN_HERE_DOCUMENT = /`|\$[\w{([@*#?$!-]|\\[\\$\n]/;
/** After `NAME=`, or after a word and a space, the reader is unlikely to decode JSON's escapes. */
const BEFORE_WORD = /(?:\w=|[\w"')][ \t]{1,80})$/;
/** These filters leave a quoted value as it is. */
const KEEPING = /^(?:raw|append|prepend|[lr]?strip|replace)$/;

export function placesOf(parts: readonly Part[], all: readonly Surrounding[], target = ""): Places {
  const sources: Pick<Surrounding, "variable" | "value">[] = [...all];
  for (const tag of allParts(parts).filter((part) => part instanceof AssignTag)) {
    const [[name], [value]] = [tag.localScope(), tag.arguments()];
    sources.push({ variable: name!.content, value: value as Value });
  }
  const byVariable = Map.groupBy(sources, ({ variable }) => variable);
  const places = new Map<Token, Place>();
  for (const surrounding of all) {
    // A value may be quoted in an `assign` or a `capture`, and be written later.
    const values = new Set([surrounding.value]);
    for (const { filters, initial } of values) {
      const filter = filters.findLast(({ name }) => !KEEPING.test(name));
      const place = filter && placeOf(filter.name, surrounding, target);
      if (place !== undefined) places.set(filter!["token"], place);
      if (filter !== undefined) continue;
      for (const token of [...initial.postfix, ...filters.flatMap(({ args }) => args)]) {
        if (Array.isArray(token)) continue;
        for (const { value } of byVariable.get(token.getText()) ?? []) values.add(value);
      }
    }
  }
  return places;
}

function placeOf(filter: string, surrounding: Surrounding, target: string): Place | undefined {
  const { value, before, open, hereDocument, isInScript } = surrounding;
  if (!Object.hasOwn(WRITING_FILTERS, filter)) return undefined;
  const isJson = filter === "json" || filter === "yaml";
  const isRaw = value.filters.at(-1)?.name === "raw";
  // With `replace: "$", …`, the template escapes the value for the shell itself.
  const isTrusted =
    isRaw ||
    value.filters.some(
      ({ name, args: [from] }) =>
        name === "replace" && TypeGuards.isQuotedToken(from) && from.content === "$",
    );
  const escape = (harmful: RegExp): Place | undefined =>
    isJson ? { harmful, remedy: "escape" } : undefined;
  const refuse = (harmful: RegExp): Place | undefined =>
    isInScript && !isTrusted ? { harmful, remedy: "refuse" } : undefined;
  if (isJson && open === "'") return escape(hereDocument === "expanding" ? /['$`\\]/ : /'/);
  if (/\.(?:tf|tfvars|hcl)$/.test(target) && !isInScript) return escape(/\$\{/);
  if (hereDocument === "expanding") {
    const isDecoded = isJson && (filter === "yaml" || isRaw || !BEFORE_WORD.test(before));
    return isDecoded ? escape(IN_HERE_DOCUMENT) : refuse(IN_HERE_DOCUMENT);
  }
  if (isInScript && !hereDocument)
    return isJson && open !== "#" ? refuse(IN_DOUBLE_QUOTES) : undefined;
  return /\.ya?ml$/.test(target) ? escape(ESCAPED_IN_YAML) : undefined;
}

/** The result of a filter, spelled so that it arrives whole. Throws if it has no such spelling. */
export function fitted(literal: string, { harmful, remedy }: Place): string {
  if (literal.search(harmful) < 0) return literal;
  if (remedy === "escape")
    return literal.replace(/\\\\|[<'$`]/g, coded).replace(ESCAPED_IN_YAML, coded);
  throw new Error(
    "the shell would change a $, a backquote or a backslash of the value: set a variable with " +
      "| shell, use a here-document with <<'END', or add | raw if this is meant",
  );
}

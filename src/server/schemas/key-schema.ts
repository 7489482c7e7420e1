/**
 * A schema describes the object that `watchConfig` makes of a prefix, but a write brings only one
 * key of it. Each segment of that key but the last is a folder: an object of which one property is
 * known. A key is refused only if no other keys could make the object valid. So the rules of a
 * folder that depend on its other keys are skipped.
 */
import { isUtf8 } from "node:buffer";
import {
  bytesToText,
  isJsonNumber,
  textToBytes,
  trailingCommaProblem,
  withoutLineEnd,
} from "../../common/base/index.ts";
import { isShallow } from "../../wire/policy/index.ts";
import { draftsNamed } from "./drafts.ts";
import { Outline, type Rules, type Schema } from "./outline.ts";
import { VALUE_BYTES_MAX } from "./protocol.ts";
import { readingsOf } from "./readings.ts";
import { valueAt } from "./references.ts";
import { allowedNames, alternatives, broken, printable, quoted } from "./texts.ts";
import { type Compiling, type Locate, Values } from "./values.ts";

const PROBLEMS_MAX = 5;
const LISTED_MAX = 100;
/** The most segments of a key and levels of its value. Many more overflow the stack of `watchConfig`. */
const DEPTH_MAX = 1000;
export const TOO_DEEP = "it is nested too deeply to be checked";
export const TOO_LARGE = `a value of more than ${VALUE_BYTES_MAX} bytes cannot be checked`;
/** The keywords that are skipped in a folder. `if` stands for `then` and `else` as well. */
const BETWEEN_KEYS = [
  "required",
  "dependentRequired",
  "dependentSchemas",
  "dependencies",
  "minProperties",
  "maxProperties",
  "if",
  "not",
  "const",
  "enum",
];

/**
 * Returns the schema ready for checks, or else the reasons why it cannot be used. `source` is as
 * `parseExactJson` returns it.
 */
export function compile(
  source: unknown,
  compiling: Compiling = (work) => work(),
): KeySchema | string[] {
  try {
    const named = draftsNamed(valueAt(source, "#/$schema"));
    if (named.length === 0)
      return [`the schema's keyword "$schema" at # must name draft 4, 6, 7, 2019-09 or 2020-12`];
    const draft = named.find((each) => each.problemOf(source) === undefined);
    if (draft === undefined) return [printable(named[0]!.problemOf(source)!)];
    const outline = new Outline(source as Schema, draft);
    if (draft !== named[0])
      outline.warnings.set(
        "draft",
        `${named[0]!.problemOf(source)}, so it is read as ${draft.name}`,
      );
    if (outline.problems.length === 0) return new KeySchema(outline, compiling);
    return outline.problems.slice(0, PROBLEMS_MAX).map(printable);
  } catch (error) {
    return [printable(`the schema does not compile: ${(error as Error).message}`)];
  }
}

/** One key on its way through the schema. */
interface Walk {
  readonly segments: readonly string[];
  /** Checks the key's value against a part of the schema that the last segment leads to. */
  readonly atEnd: (part: Schema) => string | undefined;
}

export class KeySchema {
  readonly #outline: Outline;
  readonly #values: Values;

  constructor(outline: Outline, compiling: Compiling) {
    this.#outline = outline;
    this.#values = new Values(outline, compiling);
  }

  /** The rule that a key breaks; undefined if it fits. `name` is the key without the prefix. */
  problemOf(name: Uint8Array, value: Uint8Array): string | undefined {
    const segments = bytesToText(name).split("/").filter(Boolean);
    try {
      const problem = this.#problemOf(segments, value);
      return problem && printable(problem);
    } catch (error) {
      if (error instanceof RangeError) return TOO_DEEP;
      throw error;
    }
  }

  /**
   * The segments that lead to the part of the schema for a file. There are none, so that the whole
   * schema describes the file, unless the file's name is among the `properties` of its folder.
   */
  placeOfFile(name: string): string[] {
    const segments = name.split("/").filter(Boolean);
    let folder = this.#withBeside([this.#outline.root]);
    for (const segment of segments.slice(0, -1))
      folder = this.#withBeside(folder.flatMap((rules) => this.#partsFor(rules, segment)));
    const isNamed = ({ properties = {} }: Rules) =>
      Object.hasOwn(properties, segments.at(-1) ?? "");
    return folder.some(isNamed) ? segments : [];
  }

  /** The rule that a parsed value breaks at the place to which the segments lead. */
  problemAt(segments: readonly string[], value: unknown, locate: Locate): string | undefined {
    const atEnd = (part: Schema) => this.#values.problemOf(part, value, locate);
    return this.#follow(this.#outline.root, 0, { segments, atEnd });
  }

  /** Whether a parsed value does not fit its place, and the schema asks for a text there. */
  needsText(segments: readonly string[], value: unknown): boolean {
    let isAsked = false;
    const atEnd = (part: Schema): string | undefined => {
      isAsked ||= this.#asksForText(part);
      return this.#values.problemOf(part, value);
    };
    return this.#follow(this.#outline.root, 0, { segments, atEnd }) !== undefined && isAsked;
  }

  /** The rules that `problemOf` does not check, each as `KEYWORD at POINTER`. */
  skipped(): string[] {
    const { root, pointers, formats } = this.#outline;
    const rules: string[] = [];
    const folders = new Set([root]);
    for (const folder of folders) {
      if (typeof folder === "boolean" || !mayBeFolder(folder)) continue;
      const { anyOf = [], oneOf = [], properties = {}, patternProperties = {} } = folder;
      const isChoice = (branches: Schema[]) => branches.filter(mayBeFolder).length > 1;
      const keywords = BETWEEN_KEYS.filter((keyword) => hasRule(folder, keyword));
      if (isChoice(anyOf)) keywords.push("anyOf");
      if (isChoice(oneOf)) keywords.push("oneOf");
      rules.push(...keywords.map((keyword) => `${keyword} at ${pointers.get(folder)}`));
      const below = [...Object.values(properties), ...Object.values(patternProperties)];
      for (const part of [...this.#outline.conjuncts(folder), ...anyOf, ...oneOf, ...below])
        folders.add(part);
      folders.add(folder.additionalProperties ?? true);
    }
    rules.push(...formats.map((pointer) => `format at ${pointer}`));
    return shortened(rules);
  }

  /** A sentence for each part of the schema that may not mean what its author expects. */
  warnings(): string[] {
    return shortened([...this.#outline.warnings.values()]);
  }

  #problemOf(segments: readonly string[], bytes: Uint8Array): string | undefined {
    const follow = (atEnd: Walk["atEnd"]) =>
      this.#follow(this.#outline.root, 0, { segments, atEnd });
    if (segments.length > DEPTH_MAX) return TOO_DEEP;
    if (bytes.length > VALUE_BYTES_MAX)
      return follow((part) => (Object.keys(part).length > 0 ? TOO_LARGE : undefined));
    if (!isUtf8(bytes)) return "must be text in UTF-8";
    let first: string | undefined;
    const text = bytesToText(bytes);
    for (const { value, isFallback } of readingsOf(text)) {
      if (!isShallow(value, DEPTH_MAX - segments.length)) return TOO_DEEP;
      let counts = !isFallback;
      const problem = follow((part) => {
        counts ||= this.#asksForText(part);
        return this.#values.problemOf(part, value);
      });
      if (!counts) continue;
      if (problem === undefined) return undefined;
      // For a number where text is wanted, "too short" says more than "must be string".
      if (first === undefined || first === broken("type", "must be string")) first = problem;
    }
    const line = withoutLineEnd(text);
    if (first && line !== text && this.#problemOf(segments, textToBytes(line)) === undefined)
      return `${first}; remove the line ending after the value`;
    const comma = first?.includes("(type)") && trailingCommaProblem(text);
    return comma ? `${first}; ${comma}` : first;
  }

  /** Checks the segments from `depth` on, and then the value, against a part of the schema. */
  #follow(part: Schema, depth: number, walk: Walk): string | undefined {
    if (part === true) return undefined;
    if (part === false) return broken("false schema", "is not allowed");
    const name = walk.segments[depth];
    if (name === undefined) return walk.atEnd(part);
    const here = (each: Schema) => this.#follow(each, depth, walk);
    return (
      refusalOfFolder(part) ??
      this.#refusalOfName(part, name) ??
      firstOf(this.#partsFor(part, name), (each) => this.#follow(each, depth + 1, walk)) ??
      firstOf(this.#outline.conjuncts(part), here) ??
      unlessAny(part.anyOf, here) ??
      unlessAny(part.oneOf, here)
    );
  }

  #refusalOfName(rules: Rules, name: string): string | undefined {
    const { properties, patternProperties, additionalProperties, propertyNames = true } = rules;
    const problem =
      propertyNames === true ? undefined : this.#values.problemOf(propertyNames, name);
    if (problem !== undefined) return `the name ${quoted(name)} ${problem}`;
    if (additionalProperties !== false || this.#outline.declared(rules, name).length > 0)
      return undefined;
    const allowed = allowedNames(properties, patternProperties);
    return broken("additionalProperties", `the name ${quoted(name)} is unknown; ${allowed}`);
  }

  /** The schemas that a property of this name must fit. */
  #partsFor(rules: Rules, name: string): Schema[] {
    const declared = this.#outline.declared(rules, name);
    if (declared.length > 0) return declared;
    const { additionalProperties = true, unevaluatedProperties } = rules;
    if (unevaluatedProperties === undefined) return [additionalProperties];
    const mayBeEvaluated = this.#outline.evaluatedBy(rules, (each) => this.#outline.beside(each));
    return [mayBeEvaluated(name) ? additionalProperties : unevaluatedProperties];
  }

  /** Without this condition, `{"minimum": 1}` would accept 0, because it accepts any text. */
  #asksForText(part: Schema): boolean {
    return this.#withBeside([part]).some((rules) => {
      const namesKind = "types" in rules || "enum" in rules || "const" in rules;
      return namesKind && keywordAgainst(rules, "string") === undefined;
    });
  }

  /** These parts and all that may apply to the same value, except under `not`. */
  #withBeside(given: readonly Schema[]): Rules[] {
    const parts = new Set(given);
    for (const rules of parts) {
      if (typeof rules === "boolean") continue;
      for (const each of this.#outline.beside(rules)) if (each !== rules.not) parts.add(each);
    }
    return [...parts].filter((part) => typeof part !== "boolean");
  }
}

function shortened(lines: readonly string[]): string[] {
  const rest = lines.length - LISTED_MAX;
  return [...lines.slice(0, LISTED_MAX).map(printable), ...(rest > 0 ? [`and ${rest} more`] : [])];
}

function mayBeFolder(part: Schema): boolean {
  return typeof part === "boolean" ? part : keywordAgainst(part, "object") === undefined;
}

function refusalOfFolder(rules: Rules): string | undefined {
  const keyword = keywordAgainst(rules, "object");
  return keyword && broken(keyword, "lies below a key that must be a value, and not a folder");
}

/** The keyword that rules out all values of a type; undefined if none does. */
function keywordAgainst(rules: Rules, type: "object" | "string"): string | undefined {
  const isOfType = (value: unknown) =>
    typeof value === type && value !== null && !Array.isArray(value) && !isJsonNumber(value);
  if (rules.types?.includes(type) === false) return "type";
  if (rules.enum !== undefined && !rules.enum.some(isOfType)) return "enum";
  return "const" in rules && !isOfType(rules.const) ? "const" : undefined;
}

function hasRule(rules: Rules, keyword: string): boolean {
  return keyword === "required" ? (rules.required ?? []).length > 0 : keyword in rules;
}

function firstOf(parts: readonly Schema[], check: Walk["atEnd"]): string | undefined {
  for (const part of parts) {
    const problem = check(part);
    if (problem !== undefined) return problem;
  }
  return undefined;
}

/** The problems of the branches, unless one has none. */
function unlessAny(branches: Schema[] | undefined, check: Walk["atEnd"]): string | undefined {
  if (branches === undefined) return undefined;
  const folders = branches.filter(mayBeFolder);
  const problems: string[] = [];
  for (const branch of folders.length > 0 ? folders : branches) {
    const problem = check(branch);
    if (problem === undefined) return undefined;
    problems.push(problem);
  }
  return alternatives(problems);
}

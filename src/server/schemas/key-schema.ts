/**
 * A schema describes the object that `watchConfig` makes of a prefix, but a write brings only one
 * key of it. Each segment of that key but the last is a folder: an object of which one property is
 * known. A key is refused only if no other keys could make the object valid. So the rules of a
 * folder that depend on its other keys are skipped.
 */
import { isUtf8 } from "node:buffer";
import { bytesToText } from "../../common/base/index.ts";
import { Outline, type Rules, type Schema } from "./outline.ts";
import { VALUE_BYTES_MAX } from "./protocol.ts";
import { readingsOf } from "./readings.ts";
import { allowedNames, alternatives, broken, printable, quoted } from "./texts.ts";
import { type Compiling, draftProblem, Values } from "./values.ts";

const PROBLEMS_MAX = 5;
const SKIPPED_MAX = 100;
/** The keywords that are skipped in a folder. `if` stands for `then` and `else` as well. */
const BETWEEN_KEYS = [
  "required",
  "dependentRequired",
  "dependentSchemas",
  "minProperties",
  "maxProperties",
  "if",
  "not",
  "const",
  "enum",
];

/** Returns the schema ready for checks, or else the reasons why it cannot be used. */
export function compile(
  source: unknown,
  compiling: Compiling = (work) => work(),
): KeySchema | string[] {
  try {
    const problem = draftProblem(source);
    if (problem !== undefined) return [printable(problem)];
    const outline = new Outline(source as Schema);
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
    this.#values = Values.of(outline, compiling);
  }

  /** The rule that a key breaks; undefined if it fits. `name` is the key without the prefix. */
  problemOf(name: Uint8Array, value: Uint8Array): string | undefined {
    const segments = bytesToText(name).split("/").filter(Boolean);
    try {
      const problem = this.#problemOf(segments, value);
      return problem && printable(problem);
    } catch (error) {
      if (error instanceof RangeError) return "it is nested too deeply to be checked";
      throw error;
    }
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
      for (const part of [...this.#conjuncts(folder), ...anyOf, ...oneOf, ...below])
        folders.add(part);
      folders.add(folder.additionalProperties ?? true);
    }
    rules.push(...formats.map((pointer) => `format at ${pointer}`));
    const rest = rules.splice(SKIPPED_MAX).length;
    return [...rules.map(printable), ...(rest > 0 ? [`and ${rest} more`] : [])];
  }

  #problemOf(segments: readonly string[], bytes: Uint8Array): string | undefined {
    const follow = (atEnd: Walk["atEnd"]) =>
      this.#follow(this.#outline.root, 0, { segments, atEnd });
    if (bytes.length > VALUE_BYTES_MAX) {
      const problem = `a value of more than ${VALUE_BYTES_MAX} bytes cannot be checked`;
      return follow((part) => (Object.keys(part).length > 0 ? problem : undefined));
    }
    if (!isUtf8(bytes)) return "must be text in UTF-8";
    let first: string | undefined;
    for (const { value, isFallback } of readingsOf(bytesToText(bytes))) {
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
    return first;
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
      firstOf(this.#conjuncts(part), here) ??
      unlessAny(part.anyOf, here) ??
      unlessAny(part.oneOf, here)
    );
  }

  #refusalOfName(rules: Rules, name: string): string | undefined {
    const { properties, patternProperties, additionalProperties, propertyNames = true } = rules;
    const problem =
      propertyNames === true ? undefined : this.#values.problemOf(propertyNames, name);
    if (problem !== undefined) return `the name ${quoted(name)} ${problem}`;
    if (additionalProperties !== false || this.#declared(rules, name).length > 0) return undefined;
    const allowed = allowedNames(properties, patternProperties);
    return broken("additionalProperties", `the name ${quoted(name)} is unknown; ${allowed}`);
  }

  /** The schemas that a property of this name must fit. */
  #partsFor(rules: Rules, name: string): Schema[] {
    const declared = this.#declared(rules, name);
    return declared.length > 0 ? declared : [rules.additionalProperties ?? true];
  }

  #declared({ properties = {}, patternProperties = {} }: Rules, name: string): Schema[] {
    const parts = Object.hasOwn(properties, name) ? [properties[name]!] : [];
    for (const [source, part] of Object.entries(patternProperties)) {
      const pattern = this.#outline.namePatterns.get(source)!;
      if (this.#values.problemOf(pattern, name) === undefined) parts.push(part);
    }
    return parts;
  }

  /** The schemas that always apply together with `rules`. */
  #conjuncts({ $ref, allOf = [] }: Rules): Schema[] {
    return $ref === undefined ? allOf : [this.#outline.targets.get($ref)!, ...allOf];
  }

  /** Without this condition, `{"minimum": 1}` would accept 0, because it accepts any text. */
  #asksForText(part: Schema): boolean {
    const parts = new Set([part]);
    for (const rules of parts) {
      if (typeof rules === "boolean") continue;
      const namesKind = "type" in rules || "enum" in rules || "const" in rules;
      if (namesKind && keywordAgainst(rules, "string") === undefined) return true;
      for (const each of this.#outline.beside(rules)) if (each !== rules.not) parts.add(each);
    }
    return false;
  }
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
    typeof value === type && value !== null && !Array.isArray(value);
  if (rules.type !== undefined && ![rules.type].flat().includes(type)) return "type";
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

/**
 * Reads a schema into the form that the checks use: without annotations, and with each `$ref`
 * resolved. What ajv would get wrong or fetch is refused here, and what it would ignore is named.
 */
import { mapSubschemas } from "../../wire/policy/index.ts";
import { type Draft, draftsNamed } from "./drafts.ts";
import { OWN_KEYWORDS } from "./keywords.ts";
import { rounded } from "./numbers.ts";
import { hasAsciiClass, type Pattern, patternOf } from "./patterns.ts";
import { DEFAULT_BASE, pointerTo, References, valueAt } from "./references.ts";
import { quoted } from "./texts.ts";

export type Schema = boolean | Rules;

/** The keywords that quord's own code reads. ajv reads the others. */
export interface Rules {
  $ref?: string;
  /** Stands for `type`, which ajv does not let anybody replace. */
  types?: string[];
  const?: unknown;
  enum?: unknown[];
  required?: string[];
  properties?: Record<string, Schema>;
  patternProperties?: Record<string, Schema>;
  additionalProperties?: Schema;
  propertyNames?: Schema;
  dependentSchemas?: Record<string, Schema>;
  dependencies?: Record<string, Schema | string[]>;
  unevaluatedProperties?: Schema;
  allOf?: Schema[];
  anyOf?: Schema[];
  oneOf?: Schema[];
  [keyword: string]: unknown;
}

/** Where a part stands in its schema. */
interface Place {
  readonly pointer: string;
  /** The address against which a `$ref` is resolved. */
  readonly base: string;
  /** Whether the part is within `if` or `not`. */
  readonly isCondition: boolean;
}

const GROUP_PROPERTIES_MAX = 64;
const words = (text: string): ReadonlySet<string> => new Set(text.split(/\s+/));

const ANNOTATIONS = words(`title description $comment default examples deprecated readOnly writeOnly
  contentEncoding contentMediaType contentSchema $schema $id $anchor $dynamicAnchor
  $recursiveAnchor`);
const DEFINITIONS = words("$defs definitions");
/** ajv has these keywords, but JSON Schema has not. */
const EXTENSIONS = words("$async nullable id");
const UNSUPPORTED = words("$dynamicRef $recursiveRef $vocabulary unevaluatedItems");
/** The formats of JSON Schema that ajv-formats has. */
const FORMATS = words(`date time date-time duration email hostname ipv4 ipv6 uri uri-reference
  uri-template uuid json-pointer relative-json-pointer regex`);

export class Outline {
  readonly draft: Draft;
  readonly root: Schema;
  /** The schemas that a `$ref` leads to, by the name that replaces its pointer. */
  readonly targets = new Map<string, Schema>();
  /** The JSON pointer of each part. */
  readonly pointers = new Map<Rules, string>();
  /** All names that `properties` declare. */
  readonly names = new Set<string>();
  /** The patterns of names and of values. */
  readonly patterns = new Map<string, Pattern>();
  /** The pointers of the parts whose `format` is neither checked nor backed by a `pattern`. */
  readonly formats: string[] = [];
  /** Why the schema cannot be used; empty if it can. */
  readonly problems: string[] = [];
  /** What may not mean what its author expects. Each subject has one sentence, for its first place. */
  readonly warnings = new Map<string, string>();
  readonly #source: Schema;
  readonly #references = new References();
  /** The parts that have a `$ref`. */
  readonly #referring = new Map<Rules, Place>();
  readonly #parts = new Map<string, Schema>();
  /** The parts that have a `default`. */
  readonly #defaulted = new Set<Rules>();
  /** The `properties` of each part outside `if` and `not`. */
  readonly #properties = new Map<Rules, Record<string, Schema>>();

  /** `source` must fit the draft's meta-schema. */
  constructor(source: Schema, draft: Draft) {
    this.draft = draft;
    this.#source = source;
    this.root = this.#read(source, { pointer: "#", base: DEFAULT_BASE, isCondition: false });
    this.#resolve();
    if (this.problems.length === 0) this.#refuseLoops();
    // zod lists a property with a default as required, although its program fills it in.
    // Schemas of the earlier drafts are mostly written by hand, and mean what they say.
    if (draft.name !== "draft/2020-12") return;
    for (const [rules, properties] of this.#properties) {
      rules.required &&= rules.required.filter((name) => !this.#hasDefault(properties[name]));
    }
  }

  /** The schemas that apply to the same value as `rules` does, or may. */
  beside(rules: Rules): Schema[] {
    const { $ref, allOf = [], anyOf = [], oneOf = [] } = rules;
    const single = [this.targets.get($ref!), rules.not, rules.if, rules.then, rules.else];
    const given = single.filter((each) => each !== undefined) as Schema[];
    return [...given, ...allOf, ...anyOf, ...oneOf, ...dependentsOf(rules).map(([, part]) => part)];
  }

  /** The schemas that always apply together with `rules`. */
  conjuncts({ $ref, allOf = [] }: Rules): Schema[] {
    return $ref === undefined ? allOf : [this.targets.get($ref)!, ...allOf];
  }

  /** The schemas that `properties` and `patternProperties` have for a name. */
  declared({ properties = {}, patternProperties = {} }: Rules, name: string): Schema[] {
    const parts = Object.hasOwn(properties, name) ? [properties[name]!] : [];
    for (const [source, part] of Object.entries(patternProperties))
      if (this.patterns.get(source)!.test(name)) parts.push(part);
    return parts;
  }

  /** Tells the names that escape the `unevaluatedProperties` of `rules`, if all `applied` parts fit. */
  evaluatedBy(rules: Rules, applied: (rules: Rules) => Schema[]): (name: string) => boolean {
    const parts = new Set([rules]);
    for (const part of parts) {
      if ("additionalProperties" in part || (part !== rules && "unevaluatedProperties" in part))
        return () => true;
      for (const each of applied(part)) if (typeof each === "object") parts.add(each);
    }
    return (name) => [...parts].some((part) => this.declared(part, name).length > 0);
  }

  #read(source: Schema, outer: Place): Schema {
    const { pointer } = outer;
    const part: Schema = typeof source === "boolean" ? source : {};
    this.#parts.set(pointer, part);
    if (typeof source === "boolean" || typeof part === "boolean") return part;
    this.pointers.set(part, pointer);
    const place = { ...outer, base: this.#identify(source, outer) };
    for (const [keyword, value] of Object.entries(source)) {
      if (DEFINITIONS.has(keyword)) this.#readDefinitions(keyword, value, place);
      else if (this.#isRule(keyword, source, pointer))
        part[keyword] = this.#readRule(keyword, value, place);
    }
    for (const name of Object.keys(part.properties ?? {})) this.names.add(name);
    for (const pattern of Object.keys(part.patternProperties ?? {}))
      this.#readPattern(pattern, pointer);
    if (typeof part.pattern === "string") this.#readPattern(part.pattern, pointer);
    if (part.$ref !== undefined) this.#referring.set(part, place);
    if ("default" in source) this.#defaulted.add(part);
    if (part.properties && !place.isCondition) this.#properties.set(part, part.properties);
    useOwnKeywords(part);
    spreadProperties(part);
    guardShortArrays(part);
    return part;
  }

  /** Records the names by which a `$ref` may mean a part, and returns the base within it. */
  #identify(source: Rules, { pointer, base }: Place): string {
    if (!draftsNamed(source.$schema).includes(this.draft))
      this.#warn('keyword "$schema"', pointer, `is ignored: all is read as ${this.draft.name}`);
    const id = source[this.draft.idKeyword];
    if (typeof id === "string" && (pointer === "#" || !this.#isOnlyReference(source)))
      base = this.#references.add(id, base, pointer);
    for (const anchor of [source.$anchor, source.$dynamicAnchor])
      if (typeof anchor === "string") this.#references.add(`#${anchor}`, base, pointer);
    return base;
  }

  #isOnlyReference(source: Rules): boolean {
    return this.draft.isUpTo7 && "$ref" in source;
  }

  /** Whether a keyword will be checked. If not, and it is no annotation, that is recorded. */
  #isRule(keyword: string, source: Rules, pointer: string): boolean {
    const { draft } = this;
    if (ANNOTATIONS.has(keyword) || keyword === draft.idKeyword || keyword.startsWith("x-"))
      return false;
    if (!draft.has(keyword) || EXTENSIONS.has(keyword)) {
      this.#warn(
        `keyword ${quoted(keyword)}`,
        pointer,
        `is unknown in ${draft.name}, and is no rule`,
      );
      return false;
    }
    if (keyword !== "$ref" && this.#isOnlyReference(source)) {
      this.#warn(
        `keyword ${quoted(keyword)}`,
        pointer,
        `is ignored beside "$ref" in ${draft.name}`,
      );
      return false;
    }
    if (keyword === "format") {
      // zod writes its own idea of a format as a pattern, which may allow more.
      if ("pattern" in source) return false;
      if (draft.isUpTo7 && FORMATS.has(source.format as string)) return true;
      this.formats.push(pointer);
      return false;
    }
    const refusal = refusalOf(keyword, source[keyword]);
    if (refusal !== undefined) this.#refuse(keyword, pointer, refusal);
    return refusal === undefined;
  }

  #readRule(keyword: string, value: unknown, place: Place): unknown {
    if (OWN_KEYWORDS.has(keyword)) return value;
    const isCondition = place.isCondition || keyword === "if" || keyword === "not";
    const read = (child: unknown, ...name: (string | number)[]): Schema => {
      const pointer = pointerTo(place.pointer, keyword, ...name);
      return this.#read(child as Schema, { ...place, pointer, isCondition });
    };
    return mapSubschemas(keyword, value, read) ?? rounded(value);
  }

  /** The meta-schemas up to draft 7 have not checked `$defs`, so `#partAt` reads those. */
  #readDefinitions(keyword: string, value: unknown, place: Place): void {
    if (keyword !== "$defs" || !this.draft.isUpTo7) this.#readRule(keyword, value, place);
  }

  #readPattern(source: string, pointer: string): void {
    if (this.patterns.has(source)) return;
    try {
      const pattern = patternOf(source);
      this.patterns.set(source, pattern);
      if (pattern.warning) this.#warn(`pattern ${quoted(source)}`, pointer, pattern.warning);
    } catch (error) {
      this.#refuse("pattern", pointer, `cannot be read: ${(error as Error).message}`);
    }
    // pydantic names no draft, while zod and Go's generators do.
    if (hasAsciiClass(source) && valueAt(this.#source, "#/$schema") === undefined)
      this.#warn(
        "pattern",
        pointer,
        "has \\w, \\d or \\b, which know only ASCII, unlike in Python",
      );
  }

  /** zod puts the default of a reused schema behind a `$ref`, and a nullable one's in `anyOf`. */
  #hasDefault(part: Schema | undefined): boolean {
    const parts = new Set([part]);
    for (const rules of parts) {
      if (typeof rules !== "object") continue;
      if (this.#defaulted.has(rules)) return true;
      for (const each of [this.targets.get(rules.$ref!), ...(rules.anyOf ?? [])]) parts.add(each);
    }
    return false;
  }

  #resolve(): void {
    const names = new Map<Schema, string>();
    for (const [rules, { pointer, base }] of this.#referring) {
      const target = this.#partAt(this.#references.pointerOf(rules.$ref!, base), base);
      if (target === undefined) {
        const rule = 'must point to a part of this schema, as "#/$defs/name" does';
        this.#refuse("$ref", pointer, rule);
        continue;
      }
      rules.$ref = names.get(target) ?? `target${names.size}`;
      names.set(target, rules.$ref);
      this.targets.set(rules.$ref, target);
    }
  }

  /** A `$ref` may also lead below a keyword that was not read, as `#/components/schemas/a` does. */
  #partAt(pointer: string | undefined, base: string): Schema | undefined {
    if (pointer === undefined) return undefined;
    if (this.#parts.has(pointer)) return this.#parts.get(pointer);
    const source = valueAt(this.#source, pointer);
    if (source === undefined) return undefined;
    const problem = this.draft.problemOf(source, pointer);
    if (problem !== undefined) this.problems.push(problem);
    return (
      problem === undefined && this.#read(source as Schema, { pointer, base, isCondition: false })
    );
  }

  #refuseLoops(): void {
    const states = new Map<Rules, "entered" | "left">();
    const visit = (rules: Schema): void => {
      if (typeof rules === "boolean" || states.get(rules) === "left") return;
      if (states.has(rules)) {
        return this.#refuse("$ref", this.pointers.get(rules)!, "leads back here without end");
      }
      states.set(rules, "entered");
      this.beside(rules).forEach(visit);
      states.set(rules, "left");
    };
    for (const target of this.targets.values()) visit(target);
  }

  #warn(subject: string, pointer: string, what: string): void {
    if (!this.warnings.has(subject + what))
      this.warnings.set(subject + what, `the schema's ${subject} at ${pointer} ${what}`);
  }

  #refuse(keyword: string, pointer: string, why: string): void {
    this.problems.push(`the schema's keyword ${quoted(keyword)} at ${pointer} ${why}`);
  }
}

/** The schemas that apply to an object if it has a property, each after that property's name. */
export function dependentsOf({
  dependentSchemas = {},
  dependencies = {},
}: Rules): [string, Schema][] {
  const all = [...Object.entries(dependentSchemas), ...Object.entries(dependencies)];
  return all.filter((each): each is [string, Schema] => !Array.isArray(each[1]));
}

/** Why a keyword is not accepted with this value; undefined if it is. */
function refusalOf(keyword: string, value: unknown): string | undefined {
  if (UNSUPPORTED.has(keyword)) return "is not supported";
  if (keyword === "enum" && (value as []).length === 0) return "must have a value";
  if (["required", "dependentRequired", "dependencies"].includes(keyword)) {
    const required = Object.values(value as object).flat();
    if (required.includes("")) return "cannot require an empty name";
  }
  const hasProto = keyword !== "const" && Object.hasOwn(value ?? {}, "__proto__");
  return hasProto ? 'cannot have the name "__proto__"' : undefined;
}

/** Spells the rules as `keywords.ts` takes them. In draft 4, `true` makes a limit exclusive. */
function useOwnKeywords(rules: Rules): void {
  if (rules.type !== undefined) rules.types = [rules.type as string | string[]].flat();
  delete rules.type;
  for (const [limit, exclusive] of [
    ["minimum", "exclusiveMinimum"],
    ["maximum", "exclusiveMaximum"],
  ] as const) {
    if (typeof rules[exclusive] === "boolean")
      rules[exclusive] = rules[exclusive] ? rules[limit] : undefined;
  }
}

/**
 * ajv nests the code of each property in that of the one before, and a few thousand overflow the
 * stack. So their schemas move to groups under `allOf`. The names stay, for `additionalProperties`.
 */
function spreadProperties(rules: Rules): void {
  const entries = Object.entries(rules.properties ?? {});
  if (entries.length <= GROUP_PROPERTIES_MAX) return;
  rules.properties = Object.fromEntries(entries.map(([name]) => [name, true]));
  while (entries.length > 0) {
    const properties = Object.fromEntries(entries.splice(0, GROUP_PROPERTIES_MAX));
    (rules.allOf ??= []).push({ properties });
  }
}

/**
 * ajv lets an empty array pass `contains` after another array has passed it, and skips `contains`
 * for an array that is shorter than its tuple.
 */
function guardShortArrays(rules: Rules): void {
  if (rules.contains !== undefined && rules.minContains !== 0) rules.minItems ||= 1;
  const { prefixItems, items, additionalItems } = rules;
  if (!Array.isArray(prefixItems ?? items)) return;
  (rules.allOf ??= []).push({ prefixItems, items, additionalItems });
  delete rules.prefixItems;
  delete rules.items;
  delete rules.additionalItems;
}

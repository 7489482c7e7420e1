/**
 * Reads a schema of draft 2020-12 into the form that the checks use: without annotations, and with
 * each `$ref` resolved. What ajv would get wrong, ignore or fetch is refused here, by name.
 */
import { quoted } from "./texts.ts";

export type Schema = boolean | Rules;

/** The keywords that quord's own code reads. ajv reads the others. */
export interface Rules {
  $ref?: string;
  type?: string | string[];
  const?: unknown;
  enum?: unknown[];
  required?: string[];
  properties?: Record<string, Schema>;
  patternProperties?: Record<string, Schema>;
  additionalProperties?: Schema;
  propertyNames?: Schema;
  dependentSchemas?: Record<string, Schema>;
  allOf?: Schema[];
  anyOf?: Schema[];
  oneOf?: Schema[];
  [keyword: string]: unknown;
}

const DRAFT = "https://json-schema.org/draft/2020-12/schema";
const GROUP_PROPERTIES_MAX = 64;
const words = (text: string): ReadonlySet<string> => new Set(text.split(/\s+/));

/** Keywords that hold one schema, a list of schemas, and schemas by name. */
const ONE = words("additionalProperties propertyNames items contains not if then else");
const LIST = words("allOf anyOf oneOf prefixItems");
const NAMED = words("properties patternProperties dependentSchemas $defs definitions");
const ASSERTIONS = words(`$ref type const enum multipleOf minimum maximum exclusiveMinimum
  exclusiveMaximum minLength maxLength pattern minItems maxItems uniqueItems minContains maxContains
  minProperties maxProperties required dependentRequired`);
const ANNOTATIONS = words(`title description $comment default examples deprecated readOnly writeOnly
  format contentEncoding contentMediaType contentSchema`);
const UNSUPPORTED = words(`$id $anchor $dynamicRef $dynamicAnchor $vocabulary unevaluatedItems
  unevaluatedProperties`);

export class Outline {
  readonly root: Schema;
  /** The schemas that a `$ref` leads to, by the name that replaces its pointer. */
  readonly targets = new Map<string, Schema>();
  /** The JSON pointer of each part. */
  readonly pointers = new Map<Rules, string>();
  /** All names that `properties` declare. */
  readonly names = new Set<string>();
  /** For each pattern of `patternProperties`, the schema of the names that match it. */
  readonly namePatterns = new Map<string, Rules>();
  /** The patterns of names and of values. */
  readonly patterns = new Set<string>();
  /** The pointers of the parts whose `format` is not backed by a `pattern`. */
  readonly formats: string[] = [];
  /** Why the schema cannot be used; empty if it can. */
  readonly problems: string[] = [];
  readonly #parts = new Map<string, Schema>();
  /** The parts that have a `default`. */
  readonly #defaulted = new Set<Rules>();
  /** The `properties` of each part outside `if` and `not`. */
  readonly #properties = new Map<Rules, Record<string, Schema>>();

  /** `source` must fit the draft's meta-schema. */
  constructor(source: Schema) {
    this.root = this.#read(source, "#", { isCondition: false });
    this.#resolve();
    if (this.problems.length === 0) this.#refuseLoops();
    // zod lists a property with a default as required, although its program fills it in.
    for (const [rules, properties] of this.#properties) {
      rules.required &&= rules.required.filter((name) => !this.#hasDefault(properties[name]));
    }
  }

  /** The schemas that apply to the same value as `rules` does, or may. */
  beside(rules: Rules): Schema[] {
    const { $ref, allOf = [], anyOf = [], oneOf = [], dependentSchemas = {} } = rules;
    const single = [this.targets.get($ref!), rules.not, rules.if, rules.then, rules.else];
    const given = single.filter((each) => each !== undefined) as Schema[];
    return [...given, ...allOf, ...anyOf, ...oneOf, ...Object.values(dependentSchemas)];
  }

  #read(source: Schema, pointer: string, within: { readonly isCondition: boolean }): Schema {
    const part: Schema = typeof source === "boolean" ? source : {};
    this.#parts.set(pointer, part);
    if (typeof source === "boolean" || typeof part === "boolean") return part;
    this.pointers.set(part, pointer);
    for (const [keyword, value] of Object.entries(source)) {
      const isCondition = within.isCondition || keyword === "if" || keyword === "not";
      const read = (child: unknown, ...name: (string | number)[]): Schema =>
        this.#read(child as Schema, pointerTo(pointer, keyword, ...name), { isCondition });
      const refusal = refusalOf(keyword, value, pointer);
      if (refusal !== undefined) this.#refuse(keyword, pointer, refusal);
      else if (ONE.has(keyword)) part[keyword] = read(value);
      else if (LIST.has(keyword)) part[keyword] = (value as []).map((each, at) => read(each, at));
      else if (NAMED.has(keyword)) part[keyword] = mapValues(value as object, read);
      else if (ASSERTIONS.has(keyword)) part[keyword] = value;
    }
    for (const name of Object.keys(source.properties ?? {})) this.names.add(name);
    for (const pattern of Object.keys(source.patternProperties ?? {})) {
      this.namePatterns.set(pattern, { pattern });
      this.patterns.add(pattern);
    }
    if (typeof source.pattern === "string") this.patterns.add(source.pattern);
    if ("format" in source && !("pattern" in source)) this.formats.push(pointer);
    if ("default" in source) this.#defaulted.add(part);
    if (part.properties && !within.isCondition) this.#properties.set(part, part.properties);
    spreadProperties(part);
    guardShortArrays(part);
    return part;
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
    for (const [rules, pointer] of this.pointers) {
      if (rules.$ref === undefined) continue;
      const target = this.#parts.get(decoded(rules.$ref));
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

  #refuse(keyword: string, pointer: string, why: string): void {
    this.problems.push(`the schema's keyword ${quoted(keyword)} at ${pointer} ${why}`);
  }
}

/** Why a keyword is not accepted with this value; undefined if it is. */
function refusalOf(keyword: string, value: unknown, pointer: string): string | undefined {
  if (keyword === "$schema") {
    return value === DRAFT || value === `${DRAFT}#` ? undefined : `must be ${DRAFT}`;
  }
  if (keyword === "$id" && pointer === "#") return undefined;
  if (UNSUPPORTED.has(keyword)) return "is not supported";
  if (keyword === "enum" && (value as []).length === 0) return "must have a value";
  if (keyword === "required" || keyword === "dependentRequired") {
    const required = Object.values(value as object).flat();
    if (required.includes("")) return "cannot require an empty name";
  }
  if (NAMED.has(keyword) || keyword === "dependentRequired") {
    const hasProto = Object.hasOwn(value as object, "__proto__");
    return hasProto ? 'cannot have the name "__proto__"' : undefined;
  }
  const isKnown = [ONE, LIST, ASSERTIONS, ANNOTATIONS].some((kind) => kind.has(keyword));
  if (isKnown || keyword.startsWith("x-")) return undefined;
  return 'is unknown; an annotation of your own must begin with "x-"';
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
 * and `uniqueItems` for an array that is shorter than `prefixItems`.
 */
function guardShortArrays(rules: Rules): void {
  if (rules.contains !== undefined && rules.minContains !== 0) rules.minItems ||= 1;
  if (rules.prefixItems === undefined) return;
  const { prefixItems, items = true } = rules;
  (rules.allOf ??= []).push({ prefixItems, items });
  delete rules.prefixItems;
  delete rules.items;
}

function pointerTo(parent: string, ...names: (string | number)[]): string {
  const escaped = names.map((name) => `${name}`.replaceAll("~", "~0").replaceAll("/", "~1"));
  return [parent, ...escaped].join("/");
}

function decoded(reference: string): string {
  try {
    return decodeURIComponent(reference);
  } catch {
    return reference;
  }
}

function mapValues(named: object, map: (value: unknown, name: string) => Schema): object {
  return Object.fromEntries(Object.entries(named).map(([name, each]) => [name, map(each, name)]));
}

/** Checks whole values with ajv. It never changes a value, and never fetches a schema. */
import { Ajv2020, type ErrorObject, type ValidateFunction } from "ajv/dist/2020.js";
import type { Outline, Schema } from "./outline.ts";
import { allowedNames, alternatives, broken, listed } from "./texts.ts";

const fitsDraft = new Ajv2020({ validateFormats: false, verbose: true, logger: false }).getSchema(
  "https://json-schema.org/draft/2020-12/schema",
)!;

/** Where a schema breaks the draft's meta-schema; undefined if it does not. */
export function draftProblem(schema: unknown): string | undefined {
  if (fitsDraft(schema)) return undefined;
  const error = fitsDraft.errors![0]!;
  return `the schema at #${error.instancePath} ${demandOf(error)}`;
}

/** What a pattern can only say with the flag `u`. */
const NEEDS_UNICODE = /\\[pPu]\{|[\u{10000}-\u{10ffff}]/u;

/** Runs the compilation of a part of a schema, which happens at the first value that needs it. */
export type Compiling = <T>(work: () => T) => T;

export class Values {
  readonly #compiling: Compiling;
  /** ajv has a cache too, but does not tell whether a part has yet to be compiled. */
  readonly #compiled = new Map<Schema, ValidateFunction>();
  /** The functions that a `$ref` calls. */
  readonly #referred: readonly ValidateFunction[];
  readonly #names: ReadonlySet<string>;
  readonly #ajv = new Ajv2020({
    // `draftProblem` and `Outline` have checked the schema.
    meta: false,
    validateSchema: false,
    strict: false,
    strictNumbers: true,
    ownProperties: true,
    inlineRefs: false,
    verbose: true,
    logger: false,
    code: { optimize: false },
  });

  /** Throws if ajv cannot compile the schema. */
  static of(outline: Outline, compiling: Compiling): Values {
    try {
      return new Values(outline, compiling, { unicodeRegExp: true });
    } catch (error) {
      // zod passes on patterns that were written without the flag `u`, such as `[\w-.]`.
      const needsFlag = [...outline.patterns].some((pattern) => NEEDS_UNICODE.test(pattern));
      if (!(error instanceof SyntaxError) || needsFlag) throw error;
      return new Values(outline, compiling, { unicodeRegExp: false });
    }
  }

  private constructor(
    { root, targets, names, patterns }: Outline,
    compiling: Compiling,
    flags: { readonly unicodeRegExp: boolean },
  ) {
    this.#names = names;
    this.#compiling = compiling;
    Object.assign(this.#ajv.opts, flags);
    // Without the bookkeeping for keywords that are refused, `anyOf` ends at its first match.
    Object.assign(this.#ajv.opts, { unevaluated: false, dynamicRef: false });
    // ajv's own keywords deny that 0.07 is a multiple of 0.01, and compare all pairs of items.
    this.#ajv.removeKeyword("multipleOf").removeKeyword("uniqueItems");
    this.#ajv.addKeyword({ keyword: "multipleOf", type: "number", validate: divides });
    this.#ajv.addKeyword({ keyword: "uniqueItems", type: "array", validate: hasUniqueItems });
    // They also deny that two objects with a property `constructor` are equal.
    this.#ajv.removeKeyword("const").removeKeyword("enum");
    this.#ajv.addKeyword({ keyword: "const", before: "not", compile: (one) => isAmong([one]) });
    this.#ajv.addKeyword({ keyword: "enum", before: "not", compile: isAmong });
    // ajv skips some branches, and V8 finds that a pattern is too large only at its first match,
    // and apart for texts of one and of two bytes a character.
    for (const pattern of patterns) {
      const validate = this.#ajv.compile({ pattern });
      for (const text of ["", "\u0100"]) validate(text);
    }
    for (const [name, target] of targets) this.#ajv.addSchema(target, name);
    this.#ajv.compile(root);
    this.#referred = Array.from(targets.values(), (target) => this.#ajv.compile(target));
  }

  /** The rule of this part of the schema that the value breaks; undefined if it fits. */
  problemOf(part: Schema, value: unknown): string | undefined {
    const validate = this.#compiled.get(part) ?? this.#compiling(() => this.#ajv.compile(part));
    this.#compiled.set(part, validate);
    try {
      return validate(value) ? undefined : this.#sentenceOf(validate.errors!, value);
    } finally {
      // The errors refer to the value, which must not stay in memory with the compiled schema.
      validate.errors = null;
      for (const each of this.#referred) each.errors = null;
    }
  }

  #sentenceOf(errors: readonly ErrorObject[], value: unknown): string {
    const last = errors.at(-1)!;
    const shown = fitsNoBranch(last) ? errors.filter((each) => !fitsNoBranch(each)) : [last];
    const sentence = (error: ErrorObject): string =>
      broken(error.keyword, `${this.#placeOf(error, value)} ${demandOf(error)}`.trimStart());
    return alternatives(shown.slice(0, 20).map(sentence));
  }

  /** A name that the schema does not declare is a part of the value, so it is shown as `*`. */
  #placeOf({ instancePath }: ErrorObject, value: unknown): string {
    let place = "";
    for (const escaped of instancePath.split("/").slice(1)) {
      const name = escaped.replaceAll("~1", "/").replaceAll("~0", "~");
      place += Array.isArray(value) || this.#names.has(name) ? `/${escaped}` : "/*";
      value = (value as Record<string, unknown>)[name];
    }
    return place;
  }
}

function fitsNoBranch({ keyword, params }: ErrorObject): boolean {
  return keyword === "anyOf" || (keyword === "oneOf" && params.passingSchemas === null);
}

function demandOf({ keyword, message, params, schema, parentSchema }: ErrorObject): string {
  switch (keyword) {
    case "type":
      return `must be ${[params.type].flat().join(" or ")}`;
    case "enum":
      return `must be one of ${listed(schema as unknown[])}`;
    case "const":
      return `must be ${listed([schema])}`;
    case "multipleOf":
      return `must be a multiple of ${schema}`;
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

/** Divides the decimal numbers as they are written, and not their binary approximations. */
function divides(divisor: number, value: number): boolean {
  const [a, b] = [decimalOf(value), decimalOf(divisor)];
  const least = Math.min(a.exponent, b.exponent);
  const scaled = ({ digits, exponent }: typeof a) => digits * 10n ** BigInt(exponent - least);
  return scaled(a) % scaled(b) === 0n;
}

function decimalOf(value: number): { digits: bigint; exponent: number } {
  const [mantissa, exponent] = value.toExponential().split("e");
  const [whole, fraction = ""] = mantissa!.split(".");
  return { digits: BigInt(whole + fraction), exponent: Number(exponent) - fraction.length };
}

function hasUniqueItems(isDemanded: boolean, items: readonly unknown[]): boolean {
  return !isDemanded || new Set(items.map(canonical)).size === items.length;
}

function isAmong(allowed: readonly unknown[]): (value: unknown) => boolean {
  const scalars = new Set(allowed);
  const objects = new Set(allowed.filter(isObject).map(canonical));
  return (value) =>
    isObject(value) ? objects.size > 0 && objects.has(canonical(value)) : scalars.has(value);
}

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}

/** A text that is the same for equal values, whatever the order of their properties. */
function canonical(value: unknown): string {
  if (!isObject(value)) return JSON.stringify(value);
  if (Array.isArray(value)) return `[${value.map(canonical)}]`;
  return `{${Object.entries(value).map(canonical).sort()}}`;
}

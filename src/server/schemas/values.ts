/** Checks whole values with ajv. It never changes a value, and never fetches a schema. */
import type { Ajv, ErrorObject, ValidateFunction } from "ajv";
import { fullFormats } from "ajv-formats/dist/formats.js";
import { replaceKeywords } from "./keywords.ts";
import { dependentsOf, type Outline, type Rules, type Schema } from "./outline.ts";
import { namesOf, pointerTo } from "./references.ts";
import { alternatives, broken, demandOf } from "./texts.ts";

/** Runs the compilation of a part of a schema, which happens at the first value that needs it. */
export type Compiling = <T>(work: () => T) => T;

/** Gives the line and the column of a path within a value. */
export type Locate = (path: readonly string[]) => string;

export class Values {
  readonly #compiling: Compiling;
  /** ajv has a cache too, but does not tell whether a part has yet to be compiled. */
  readonly #compiled = new Map<Schema, ValidateFunction>();
  /** The functions that a `$ref` calls. */
  readonly #referred: readonly ValidateFunction[];
  readonly #outline: Outline;
  readonly #ajv: Ajv;

  /** Throws if ajv cannot compile the schema. */
  constructor(outline: Outline, compiling: Compiling) {
    const { draft, root, targets, patterns } = outline;
    this.#outline = outline;
    this.#compiling = compiling;
    // ajv tells patterns apart by their `toString`.
    const regExp = (source: string) => ({ ...patterns.get(source)!, toString: () => source });
    this.#ajv = new draft.Library({
      // `Draft` and `Outline` have checked the schema.
      meta: false,
      validateSchema: false,
      strict: false,
      ownProperties: true,
      inlineRefs: false,
      verbose: true,
      logger: false,
      formats: fullFormats,
      code: { optimize: false, regExp: Object.assign(regExp, { code: "" }) },
    });
    // ajv's record of evaluated properties has mistakes. Without it, `anyOf` ends at its first match.
    Object.assign(this.#ajv.opts, { unevaluated: false, dynamicRef: false });
    this.#ajv.removeKeyword("unevaluatedProperties").addKeyword({
      keyword: "unevaluatedProperties",
      type: "object",
      compile: (_rest, rules) => (value) => this.#fitsUnevaluated(rules, value),
    });
    replaceKeywords(this.#ajv);
    for (const [name, target] of targets) this.#ajv.addSchema(target, name);
    this.#ajv.compile(root);
    this.#referred = Array.from(targets.values(), (target) => this.#ajv.compile(target));
  }

  /** The rule of this part of the schema that the value breaks; undefined if it fits. */
  problemOf(part: Schema, value: unknown, locate?: Locate): string | undefined {
    const validate = this.#validatorOf(part);
    try {
      if (validate(value)) return undefined;
      const sentence = this.#sentenceOf(validate.errors!, value);
      return locate ? `${locate(pathOf(validate.errors!.at(-1)!))}: ${sentence}` : sentence;
    } finally {
      // The errors refer to the value, which must not stay in memory with the compiled schema.
      validate.errors = null;
      for (const each of this.#referred) each.errors = null;
    }
  }

  #validatorOf(part: Schema): ValidateFunction {
    const validate = this.#compiled.get(part) ?? this.#compiling(() => this.#ajv.compile(part));
    this.#compiled.set(part, validate);
    return validate;
  }

  #fits(part: Schema, value: unknown): boolean {
    const validate = this.#validatorOf(part);
    const fits = validate(value);
    validate.errors = null;
    return fits;
  }

  /** JSON Schema Core 2020-12, section 11.3. */
  #fitsUnevaluated(rules: Rules, value: object): boolean {
    const isEvaluated = this.#outline.evaluatedBy(rules, (each) =>
      this.#appliedBeside(each, value),
    );
    const rest = Object.entries(value).filter(([name]) => !isEvaluated(name));
    return rest.every(([, child]) => this.#fits(rules.unevaluatedProperties!, child));
  }

  /** The schemas beside `rules` that an object fits if it fits `rules`. */
  #appliedBeside(rules: Rules, value: object): Schema[] {
    const { anyOf = [], oneOf = [] } = rules;
    const fits = (part: unknown): boolean => this.#fits(part as Schema, value);
    const parts: unknown[] = [...anyOf, ...oneOf].filter(fits);
    if (rules.if !== undefined)
      parts.push(...(fits(rules.if) ? [rules.if, rules.then] : [rules.else]));
    for (const [name, part] of dependentsOf(rules))
      if (Object.hasOwn(value, name)) parts.push(part);
    return [...this.#outline.conjuncts(rules), ...(parts.filter(Boolean) as Schema[])];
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
    for (const name of namesOf(instancePath)) {
      place = pointerTo(place, Array.isArray(value) || this.#outline.names.has(name) ? name : "*");
      value = (value as Record<string, unknown>)[name];
    }
    return place;
  }
}

/** The path of the value that an error is about, or of the property that is one too many. */
function pathOf({ instancePath, params: { additionalProperty = [] } }: ErrorObject): string[] {
  return namesOf(instancePath).concat(additionalProperty);
}

function fitsNoBranch({ keyword, params }: ErrorObject): boolean {
  return keyword === "anyOf" || (keyword === "oneOf" && params.passingSchemas === null);
}

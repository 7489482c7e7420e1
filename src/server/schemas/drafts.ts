/** The drafts of JSON Schema. ajv has the keywords and the meta-schema of each. */
import { Ajv, type Options, type ValidateFunction } from "ajv";
import { Ajv2019 } from "ajv/dist/2019.js";
import { Ajv2020 } from "ajv/dist/2020.js";
import draft6 from "ajv/dist/refs/json-schema-draft-06.json" with { type: "json" };
import draft4 from "ajv-draft-04";
import { rounded } from "./numbers.ts";
import { demandOf } from "./texts.ts";

type Library = new (options: Options) => Ajv;

export class Draft {
  /** As the draft's address spells it. */
  readonly name: string;
  readonly Library: Library;
  /** Up to draft 7, a `$ref` hides the keywords beside it, and `format` is a rule. */
  readonly isUpTo7: boolean;
  readonly idKeyword: "id" | "$id";
  #loaded: { readonly ajv: Ajv; readonly fits: ValidateFunction } | undefined;

  constructor(name: string, Library: Library) {
    this.name = name;
    this.Library = Library;
    this.isUpTo7 = name.startsWith("draft-");
    this.idKeyword = name === "draft-04" ? "id" : "$id";
  }

  has(keyword: string): boolean {
    return this.#load().ajv.RULES.keywords[keyword] === true;
  }

  /** Where the part at `pointer` breaks the meta-schema; undefined if it does not. */
  problemOf(part: unknown, pointer = "#"): string | undefined {
    const { fits } = this.#load();
    if (fits(rounded(part))) return undefined;
    const error = fits.errors![0]!;
    return `the schema at ${pointer}${error.instancePath} ${demandOf(error)}`;
  }

  #load(): { readonly ajv: Ajv; readonly fits: ValidateFunction } {
    if (this.#loaded !== undefined) return this.#loaded;
    const options = { validateFormats: false, validateSchema: false, strict: false, verbose: true };
    const ajv = new this.Library({ ...options, logger: false });
    // Two long integers of an `enum` may be equal once they are rounded.
    ajv.removeKeyword("uniqueItems").addKeyword("uniqueItems");
    if (this.name === "draft-06") ajv.addMetaSchema(draft6);
    const address = `${this.isUpTo7 ? "http" : "https"}://json-schema.org/${this.name}/schema`;
    return (this.#loaded = { ajv, fits: ajv.getSchema(address) as ValidateFunction });
  }
}

/** In the order in which they are tried for a schema that names none. */
export const DRAFTS: readonly Draft[] = [
  new Draft("draft/2020-12", Ajv2020),
  new Draft("draft-07", Ajv),
  new Draft("draft-04", draft4.default),
  new Draft("draft/2019-09", Ajv2019),
  new Draft("draft-06", Ajv),
];

/**
 * The drafts that a `$schema` may mean: one, none if it is unknown, or all if it is missing or has
 * no version, as in many Helm charts.
 */
export function draftsNamed($schema: unknown): readonly Draft[] {
  if ($schema === undefined) return DRAFTS;
  if (typeof $schema !== "string") return [];
  const path = /^https?:\/\/json-schema\.org\/([^#]*)#?$/.exec($schema)?.[1];
  return DRAFTS.filter(({ name }) => path === "schema" || path === `${name}/schema`);
}

/** The text of a template: how it is read and checked, and how it becomes the bytes of a file. */
import { LiquidError, type Template as Part } from "liquidjs";
import { anyTextToBytes, decodeText } from "../../common/base/index.ts";
import { runInSlices } from "../../common/timers/index.ts";
import { withoutSecrets } from "./secrets.ts";
import { indexedIn } from "./liquid/fields.ts";
import { liquid } from "./liquid/liquid.ts";
import { misplacedIn } from "./misplaced.ts";
import { ALL_SERVICES, type Given, type Mistake, mistakesOf, unknownFieldsIn } from "./mistakes.ts";
import { mapsIn, Names } from "./liquid/names.ts";
import { type Places, placesOf } from "./liquid/places.ts";
import { Output, renderParts } from "./liquid/renderer.ts";
import { surroundingsOf } from "./liquid/surroundings.ts";
import { structures } from "./liquid/values.ts";
import { unreadIn } from "./unread.ts";
import { type Snapshot, variablesOf } from "./variables.ts";

const LIMIT = { workMsMax: 10_000, tooSlow: "the rendering takes more than 10s" };

/** Advice to append to an error, by the beginning of Liquid's message. */
const HINTS = [
  ['expected "|" before', '; write odd names as keys["a/b"], a sum as a | plus: 1, && as and'],
  ['expected ":" after', "; in a comparison, a filter needs parentheses: (list | size) > 1"],
  ["illegal tag: {% for", "; a loop has one variable, and for a map that is a pair"],
  ["undefined filter", "; docs/reference/templates.md has the filters, also for those of confd"],
] as const;

/** How actions of Go begin, and no output of Liquid: `{{ .Key`, `{{ $a`, `{{ getv "a"`, `{{ end`. */
const GO_ACTION =
  /\{\{-?\s*(?:[.$]|\/\*|\w+\s+["`$.(]|(?:range|with|if)\s+\w|(?:else|end)\s*-?\}\})/;
const NOT_LIQUID =
  "this line has Go's syntax, and a template is Liquid, as in {{ keys.db.host }}; " +
  "docs/reference/templates.md translates confd and consul-template";

/** A parsed template. All its errors begin with `FILE:LINE:COLUMN: `. */
export class Template {
  /** The decoded file. */
  readonly text: string;
  /**
   * Why each rendering fails: a word without effect, a field that cannot exist, or a misplaced
   * quoting filter. The agent still starts, so that its services and its other files go on.
   */
  readonly error: string | undefined;
  /**
   * The services that the template names. It includes `*` if the template uses `services` as a
   * whole, or looks one up by a variable.
   */
  readonly services: readonly string[];
  readonly #file: string;
  readonly #parts: Part[];
  readonly #maps: Names["maps"];
  readonly #indexed: Names["indexed"];
  readonly #places: Places;

  /** Takes UTF-8, or UTF-16 with a byte order mark. All line ends become LF. */
  constructor(file: string, bytes: Uint8Array, given: Given & { readonly target?: string }) {
    this.#file = file;
    // A shell would take a CR for a part of the value before it.
    this.text = decodeText(bytes, { file }).replace(/\r\n?/g, "\n");
    try {
      this.#parts = liquid.parse(this.text);
    } catch (error) {
      if (LiquidError.is(error)) this.#refuseGo(error.token.getPosition());
      throw this.#placed(error);
    }
    const analysis = liquid.analyzeSync(this.#parts);
    const [mistake] = mistakesOf(this.text, analysis, given);
    if (mistake !== undefined) {
      this.#refuseGo(mistake.place);
      throw errorOf(file, mistake);
    }
    const named = analysis.globals["services"]?.map(({ segments }) => segments[1]) ?? [];
    this.services = named.map((name) => (typeof name === "string" ? name : ALL_SERVICES));
    this.#maps = mapsIn(this.text.split("\n"), analysis);
    this.#indexed = indexedIn(this.text);
    const surroundings = surroundingsOf(this.#parts, given.target);
    this.#places = placesOf(this.#parts, surroundings, given.target);
    const [unknown] = unknownFieldsIn(this.#parts);
    const [misplaced] = misplacedIn(surroundings);
    const failure = unknown ?? unreadIn(this.text) ?? misplaced;
    this.error = failure && errorOf(file, failure).message;
  }

  /**
   * Renders the file in slices, so that a large one delays no DNS answer. Rejects for a missing
   * key, a value that is ambiguous or that its filter cannot write, or a size or time limit.
   */
  async render(snapshot: Snapshot): Promise<Uint8Array> {
    if (this.error !== undefined) throw new Error(this.error);
    const variables = await runInSlices(variablesOf(snapshot), LIMIT);
    const context = new Names(variables, liquid.options, {}, { liquid });
    context.maps = this.#maps;
    context.indexed = this.#indexed;
    context.places = this.#places;
    const output = new Output();
    try {
      await runInSlices(renderParts(this.#parts, context, output), LIMIT);
      return anyTextToBytes(output.buffer);
    } catch (error) {
      throw this.#placed(error, Object.values(snapshot.local["files"] ?? {}));
    } finally {
      structures.clear();
    }
  }

  /** Throws if the line of a mistake is Go's, since Liquid's own words would then mislead. */
  #refuseGo(place: Mistake["place"]): void {
    // Within `raw`, Go's syntax is meant for the reader of the file.
    const line = this.text.split("\n")[place[0]! - 1] ?? "";
    if (GO_ACTION.test(line) && !line.includes("{%"))
      throw errorOf(this.#file, { place, cause: NOT_LIQUID });
  }

  #placed(error: unknown, secrets: readonly string[] = []): unknown {
    if (!LiquidError.is(error)) return error;
    const cause = withoutSecrets(error.message.replace(/, line:\d+, col:\d+$/, ""), secrets);
    const hint = HINTS.find(([start]) => cause.startsWith(start))?.[1] ?? "";
    return errorOf(this.#file, { place: error.token.getPosition(), cause: cause + hint });
  }
}

function errorOf(file: string, { place, cause }: Mistake): Error {
  return new Error(`${file}:${place.join(":")}: ${cause}`);
}

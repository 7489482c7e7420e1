/**
 * Where a value may stand. Quotes protect a value only if the file's reader takes them for quotes,
 * which depends on all text before them. So the finished text is split into the tokens of the
 * filter's format, and each quoted value must begin one. Where `tokens.ts` knows no token the
 * splitting stops, and no quoted value may follow.
 *
 * A text can have a second reader: a shell (`script.ts`, `here-documents.ts`), YAML (`yaml.ts`), a
 * reader of `.env` files (`env.ts`), or cron, systemd and others (`readers.ts`). A value is refused
 * if that reader would take it for more than text. `words.ts` has the last step.
 */
import { SliceBudget, type Slices } from "../../../common/base/index.ts";
import { isPlain } from "../quoting.ts";
import { Cursor } from "./cursor.ts";
import { EnvFile } from "./env.ts";
import { HereDocuments } from "./here-documents.ts";
import { isEnv, isScript, isYaml, type Trap, trapsOf } from "./readers.ts";
import { Script } from "./script.ts";
import { ADRIFT, refusal, type Span, type Written } from "./span.ts";
import { TOKENS } from "./tokens.ts";
import { YamlFile } from "./yaml.ts";

const VALUE_NANOSECONDS = 400;
const COMMENT = /#/y;

/** What is known about a text, apart from its characters. */
export interface Origin {
  /** The words of the template's here-documents. */
  readonly hereWords: ReadonlySet<string>;
  /** The path of the file; "" for a `capture`. */
  readonly target: string;
}

/** Throws at the first value that could become more than a value. Takes them in the text's order. */
export function* checkPlaces(
  text: string,
  values: Iterable<Written>,
  origin: Origin,
): Slices<void> {
  const [budget, places] = [new SliceBudget(), new Places(text, origin)];
  for (const value of values) {
    const cause =
      value.filter === ADRIFT
        ? places.faultAdrift()
        : ((yield* places.faultInFormat(value)) ?? (yield* places.faultForOthers(value)));
    if (cause !== undefined) throw refusal(value, cause);
    budget.spend(VALUE_NANOSECONDS);
    if (budget.isSpent()) yield;
  }
}

/** Each method returns the cause of a refusal, or undefined. */
class Places {
  readonly #text: string;
  readonly #cursors: ReadonlyMap<string, Cursor>;
  readonly #documents: HereDocuments;
  readonly #script: Script | undefined;
  readonly #yaml: YamlFile | undefined;
  readonly #env: EnvFile | undefined;
  readonly #traps: readonly Trap[];

  constructor(text: string, { hereWords, target }: Origin) {
    this.#text = text;
    this.#cursors = new Map([...TOKENS].map(([filter, rule]) => [filter, new Cursor(text, rule)]));
    this.#documents = new HereDocuments(text, hereWords);
    this.#script = isScript(target, text) ? new Script(text) : undefined;
    this.#yaml = isYaml(target) ? new YamlFile(text) : undefined;
    this.#env = isEnv(target) ? new EnvFile(text) : undefined;
    this.#traps = this.#script === undefined ? trapsOf(target) : [];
  }

  faultAdrift(): string | undefined {
    if (this.#script === undefined) return undefined;
    return "a filter has moved a value of escape, which a shell may run: quote last";
  }

  *faultInFormat(span: Span): Slices<string | undefined> {
    const { start, end, filter } = span;
    const cursor = this.#cursors.get(filter);
    if (cursor === undefined) {
      return this.#documents.mayEndAt(span) ? "the value would end a here-document" : undefined;
    }
    // An empty list writes nothing.
    if (start === end) return undefined;
    yield* cursor.reach(start);
    // Only the shell's quotes hold a stored line end as it is, which would end a comment.
    if (cursor.pass(span) || (filter !== "shell" && cursor.holds(COMMENT, end))) return undefined;
    return (
      `${filter} writes its own quotes, which may protect nothing after ${cursor.describe()}: ` +
      (filter === "shell" ? "assign it to a variable before that" : "move it")
    );
  }

  *faultForOthers(span: Span): Slices<string | undefined> {
    const { start, end, filter } = span;
    const value = this.#text.slice(start, end);
    const trap = this.#traps.find((it) => it.filters.includes(filter) && it.value.test(value));
    if (trap !== undefined) return `the value contains ${trap.cause}`;
    if (this.#env?.mayAddVariable(span) === true) {
      return "the value contains a line that some readers of .env files take for another variable";
    }
    if (this.#yaml !== undefined && !(yield* this.#yaml.keepsWhole(span))) {
      return "the value would end a scalar of YAML: build the whole scalar, and quote it last with yaml";
    }
    // For a shell, a plain word is text in any place, with quotes or without.
    const word = value.startsWith('"') ? value.slice(1, -1) : value;
    if (filter === "shell" || isPlain(word)) return undefined;
    const advice = "use shell, or a here-document whose word has quotes, as in <<'EOF'";
    if (this.#script === undefined) {
      const isChanged = this.#documents.mayExpand(span) && /`|\\\\/.test(value);
      return isChanged ? `${filter} does not quote for a here-document: ${advice}` : undefined;
    }
    if (yield* this.#script.takesAsText(span)) return undefined;
    return (
      `${filter} does not quote for a shell, which may read a part of this value after ` +
      `${this.#script.describe()}: ${advice}`
    );
  }
}

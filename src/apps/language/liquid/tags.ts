/** The tags that differ from Liquid's. Tags that set a variable also record its `Trust`. */
import * as liquid from "liquidjs";
import type { Emitter } from "liquidjs";
import { holds } from "./conditions.ts";
import { findKeyTests } from "./key-tests.ts";
import type { Names } from "./names.ts";
import { equals } from "./operators.ts";
import { isPlain } from "./quoting.ts";
import { Output, renderParts } from "./renderer.ts";
import { evaluate, type Result } from "./trust.ts";
import { type Dictionary, itemsOf, looksLikeJson } from "./values.ts";

/** The tag `assign`. It fails for a missing key, which Liquid's own would turn into nil. */
class Assign extends liquid.AssignTag {
  override *render(context: Names): Generator<unknown, void, unknown> {
    const [[name], [value]] = [this.localScope(), this.arguments()];
    assign(context, name!.content, yield* evaluate(value as liquid.Value, context));
    const last = (value as liquid.Value).filters.at(-1);
    const fallback = last?.name === "default" ? (last.args[0] as liquid.LiteralToken) : undefined;
    if (fallback?.content === false) context.falseIfMissing.add(name!.content);
  }
}

class Capture extends liquid.CaptureTag {
  override *render(context: Names): Generator<unknown, void, string> {
    const output = new Output();
    yield renderParts(this.templates, context, output);
    assign(context, this.variable, { value: output.buffer, trust: "checked" });
  }
}

/** `if` and `unless`, with quord's rule for a value that stands alone in a condition. */
class If extends liquid.IfTag {
  override render = renderBranch;

  constructor(...all: ConstructorParameters<typeof liquid.IfTag>) {
    super(...all);
    findKeyTests(this);
  }
}

class Unless extends liquid.UnlessTag {
  override render = renderBranch;

  constructor(...all: ConstructorParameters<typeof liquid.UnlessTag>) {
    super(...all);
    findKeyTests(this);
  }
}

function* renderBranch(
  this: liquid.IfTag | liquid.UnlessTag,
  context: Names,
  output: Emitter,
): Generator<unknown, void, unknown> {
  for (const [i, { value, templates }] of this.branches.entries()) {
    const isNegated = i === 0 && this instanceof liquid.UnlessTag;
    const token = value.initial.postfix.at(-1);
    if (holds(yield value.value(context, true), token) === isNegated) continue;
    yield renderParts(templates, context, output);
    return;
  }
  yield renderParts(this.elseTemplates ?? [], context, output);
}

/**
 * `case` with quord's `equals`, so that `when` compares as `==` does. All matching branches run,
 * so the text `1` takes `when 1` only if there is no `when "1"`.
 */
class Case extends liquid.CaseTag {
  override *render(context: Names, output: Emitter): Generator<unknown, void, unknown> {
    const value: unknown = yield this.value.value(context, true);
    const all: { readonly wanted: unknown; readonly templates: liquid.Template[] }[] = [];
    for (const { values, templates } of this.branches) {
      for (const it of values)
        all.push({ wanted: yield liquid.evalToken(it, context, true), templates });
    }
    const same = all.filter(({ wanted }) => wanted === value);
    const hasSame = same.length > 0 && typeof value === "string" && value.trim() !== "";
    const matches = hasSame ? same : all.filter(({ wanted }) => equals(value, wanted));
    for (const parts of new Set(matches.map((it) => it.templates)))
      yield renderParts(parts, context, output);
    if (matches.length === 0) yield renderParts(this.elseTemplates, context, output);
  }
}

/**
 * The tag `for`. Unlike Liquid's own, it can loop over stored JSON, and it applies filters that are
 * written after the list.
 */
class For extends liquid.ForTag {
  readonly #list: liquid.Value;

  constructor(...all: ConstructorParameters<typeof liquid.ForTag>) {
    super(...all);
    const filters = /^\s*\|/.test(this.tokenizer.remaining()) ? this.tokenizer.readFilters() : [];
    const isFollowed = !this.tokenizer.end() || /,\s*(?:limit|offset)\s*:/.test(this.token.args);
    if (filters.length > 0 && (isFollowed || Object.keys(this.hash.hash).length > 0)) {
      throw new Error("put the list and its filters in parentheses: (list | sort) limit: 2");
    }
    for (const name of ["limit", "offset"]) {
      const count = this.hash.hash[name];
      if (count && count.getText() !== "continue") this.hash.hash[name] = asInteger(count);
    }
    const initial = new liquid.Expression([this.collection]);
    this.#list = new liquid.Value({ initial, filters } as never, this.liquid);
  }

  override *arguments(): ReturnType<liquid.ForTag["arguments"]> {
    yield this.#list;
    yield* super.arguments();
  }

  override *render(context: Names, output: Emitter): Generator<unknown, void, never> {
    const { value, trust } = yield* evaluate(this.#list, context);
    const items = itemsOf(value);
    if (looksLikeJson(items) && !isPlain(items)) throw new Error("the list is not valid JSON");
    // The loop's variable is trusted only for a literal list with items. An empty list runs `else`,
    // where the same name means an outer variable, which may be untrusted.
    const isLiteral = trust === "literal" && Array.isArray(items) && items.length > 0;
    const { loops } = context.trusts;
    loops.push({ name: this.variable, trust: isLiteral ? "literal" : "none" });
    // Liquid's loop evaluates `collection` itself, so it gets a stand-in.
    const collection = { content: items, getText: () => this.collection.getText() };
    yield super.render.call(Object.assign(Object.create(this), { collection }), context, output);
    loops.pop();
  }
}

export const TAGS = {
  assign: Assign,
  capture: Capture,
  case: Case,
  for: For,
  if: If,
  unless: Unless,
};

/** The token for `(VALUE | to_integer)`. `sum` makes a bad value fail at once. */
export function asInteger(value: liquid.Token): liquid.Token {
  const group = new liquid.Tokenizer("0 | to_integer | sum").readFilteredValue();
  return Object.assign(group, { initial: new liquid.Expression([value]) });
}

function assign(context: Names, name: string, { value, trust }: Result): void {
  context.falseIfMissing.delete(name);
  (context.bottom() as Dictionary)[name] = value;
  context.trusts.assigned.set(name, trust);
}

/**
 * The loop over the parts of a template, in place of Liquid's own. It tells `Output` which
 * expression has written a text. And it makes no generator for a part that needs none, which halves
 * the time of a large file.
 */
import {
  type Context,
  EchoTag,
  LiquidError,
  Output as OutputPart,
  RenderError,
  type Template as Part,
  toValue,
  TypeGuards,
  type Value,
} from "liquidjs";
import { Kept } from "./kept.ts";
import type { Output } from "./output.ts";
import type { Source } from "./places/span.ts";
import { isQuoting, plain, WRITING_FILTERS } from "./quoting.ts";
import { isWork } from "./slices.ts";

/** A part writes its own text, or a value, or it is a tag. `json | raw` is unchecked. */
type Step =
  | { readonly kind: "text"; readonly text: string }
  | ({ readonly kind: "value"; readonly value: Value; readonly isBare: boolean } & Source)
  | { readonly kind: "unchecked"; readonly value: Value; readonly isBare: false }
  | { readonly kind: "tag" };

const steps = new WeakMap<Part, Step>();

/** Yields to `runInSlices`. Throws `LiquidError`. */
export function* renderParts(
  parts: readonly Part[],
  context: Context,
  output: Output,
): Generator<unknown, void, unknown> {
  for (let i = 0; i < parts.length && !context.breakCalled && !context.continueCalled; i++) {
    const part = parts[i]!;
    const step = steps.get(part) ?? steps.set(part, stepOf(part)).get(part)!;
    try {
      if (step.kind === "text") output.write(step.text);
      else if (step.kind === "tag") {
        // The tag `raw` returns its text. All others write theirs.
        output.write(((yield part.render(context, output)) as string | undefined) ?? "");
      } else {
        const found = step.value.value(context, false);
        const value: unknown = toValue(isWork(found) ? yield found : found);
        const text = step.isBare ? plain(value) : (value as string);
        if (step.isBare) context.memoryLimit.use(text.length);
        if (step.kind === "unchecked") output.write(text);
        else if (step.filter !== "raw") output.writeValue(text, step);
        else output.writeKept(text, Kept.of(context)!.spansIn(text), step);
      }
    } catch (error) {
      throw LiquidError.is(error) ? error : new RenderError(error as Error, part);
    }
  }
}

/** The expression that a part writes, if it is `{{ … }}` or `echo`. */
function writtenBy(part: Part): Value | undefined {
  if (part instanceof OutputPart) return part.value;
  return part instanceof EchoTag ? ([...part.arguments()][0] as Value | undefined) : undefined;
}

function stepOf(part: Part): Step {
  if (TypeGuards.isHTMLToken(part.token)) return { kind: "text", text: part.token.getContent() };
  const value = writtenBy(part);
  if (value === undefined) return { kind: "tag" };
  const filter = value.filters.at(-1)?.name ?? "";
  if (filter === "raw" && isQuoting(value.filters.at(-2)?.name)) {
    return { kind: "unchecked", value, isBare: false };
  }
  return { kind: "value", value, part, filter, isBare: !Object.hasOwn(WRITING_FILTERS, filter) };
}

/**
 * The loop over the parts of a template, in place of Liquid's own. It is the only way of a value
 * into a file, so it holds the rule that a value without trust must be a plain word.
 */
import {
  type Context,
  EchoTag,
  type Emitter,
  LiquidError,
  Output as OutputPart,
  RenderError,
  type Template as Part,
  toValue,
  TypeGuards,
  type Value,
} from "liquidjs";
import { plain, raw } from "./quoting.ts";
import { evaluate } from "./trust.ts";

/** Yields to `runInSlices`. Throws `LiquidError`. */
export function* renderParts(
  parts: readonly Part[],
  context: Context,
  output: Emitter,
): Generator<unknown, void, unknown> {
  for (let i = 0; i < parts.length && !context.breakCalled && !context.continueCalled; i++) {
    const part = parts[i]!;
    const expression = writtenBy(part);
    try {
      if (TypeGuards.isHTMLToken(part.token)) output.write(part.token.getContent());
      // The tag `raw` returns its text. All others write theirs.
      else if (expression === undefined) output.write((yield part.render(context, output)) ?? "");
      else {
        const { value, trust } = yield* evaluate(expression, context);
        const text = (trust === "none" ? plain : raw)(toValue(value));
        if (expression.filters.length === 0) context.memoryLimit.use(text.length);
        output.write(text);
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

/**
 * The loop over the parts of a template, in place of Liquid's own. Every value reaches the file
 * through this loop, so it enforces the rule that an untrusted value must be a plain word.
 */
import * as liquid from "liquidjs";
import { isWork } from "../../../common/timers/index.ts";
import { encodable } from "./bytes.ts";
import type { Names } from "./names.ts";
import { writtenBy } from "./parts.ts";
import { plain, raw } from "./quoting.ts";
import { evaluate, isOnlyWritten } from "./trust.ts";

const CHARACTERS_MAX = 2 ** 23;

/** The text of a file or of a `capture`. */
export class Output implements liquid.Emitter {
  buffer = "";

  write(text: string): void {
    this.buffer += encodable(text);
    if (this.buffer.length <= CHARACTERS_MAX) return;
    throw new Error(`the file would have more than ${CHARACTERS_MAX} characters`);
  }
}

/**
 * Renders the parts of a template into `output`. This is a generator for `runInSlices` to drive.
 * Throws `LiquidError`.
 */
export function* renderParts(
  parts: readonly liquid.Template[],
  context: Names,
  output: liquid.Emitter,
): Generator<unknown, void, unknown> {
  for (let i = 0; i < parts.length && !context.breakCalled && !context.continueCalled; i++) {
    const part = parts[i]!;
    context.isInCondition = "branches" in part;
    try {
      const expression = writtenBy(part);
      if (liquid.TypeGuards.isHTMLToken(part.token)) output.write(part.token.getContent());
      // The tag `raw` returns its text. All other tags write to `output` themselves.
      else if (expression === undefined) output.write((yield part.render(context, output)) ?? "");
      else if (isOnlyWritten(expression)) {
        const text = expression.value(context, false);
        output.write((isWork(text) ? yield text : text) as string);
      } else {
        const { value, trust } = yield* evaluate(expression, context);
        const text = (trust === "none" ? plain : raw)(liquid.toValue(value));
        if (expression.filters.length === 0) context.memoryLimit.use(text.length);
        output.write(text);
      }
    } catch (error) {
      throw liquid.LiquidError.is(error) ? error : new liquid.RenderError(error as Error, part);
    }
  }
}

/** Liquid's tags that set variables. Here they also note the trust in each (`trust.ts`). */
import {
  AssignTag,
  CaptureTag,
  type Context,
  type Emitter,
  evalToken,
  ForTag,
  type Value,
} from "liquidjs";
import { Output } from "./output.ts";
import { renderParts } from "./renderer.ts";
import { evaluate, type Result, Trusts } from "./trust.ts";
import type { Dictionary } from "./variables.ts";

/** Liquid's own `assign` would also turn a missing key into nil. */
class Assign extends AssignTag {
  override *render(context: Context): Generator<unknown, void, unknown> {
    const [[name], [value]] = [this.localScope(), this.arguments()];
    assign(context, name!.content, yield* evaluate(value as Value, context));
  }
}

class Capture extends CaptureTag {
  override *render(context: Context): Generator<unknown, void, string> {
    const output = new Output();
    yield renderParts(this.templates, context, output);
    assign(context, this.variable, { value: output.buffer, trust: "checked" });
  }
}

class For extends ForTag {
  override *render(context: Context, output: Emitter): Generator<unknown, void, never> {
    const trusts = Trusts.of(context);
    const list: unknown = yield evalToken(this.collection, context);
    const isLiteral =
      trusts.in(this.collection) === "literal" && Array.isArray(list) && list.length > 0;
    trusts.loops.push({ name: this.variable, trust: isLiteral ? "literal" : "none" });
    yield super.render(context, output);
    trusts.loops.pop();
  }
}

export const TAGS = { assign: Assign, capture: Capture, for: For };

function assign(context: Context, name: string, { value, trust }: Result): void {
  (context.bottom() as Dictionary)[name] = value;
  Trusts.of(context).assigned.set(name, trust);
}

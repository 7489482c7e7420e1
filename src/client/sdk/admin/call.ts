import type { Init } from "../../../wire/proto/index.ts";
import type { Unary } from "../../core/index.ts";
import type { CallOptions } from "../api/keys.ts";
import { checkOptions } from "../arguments.ts";
import type { Core } from "../core.ts";

/** Makes a call, after checking that `options` has no fields besides those of `CallOptions`. */
export async function ask<Q, R>(
  core: Core,
  method: Unary<Q, R>,
  request: Init<Q>,
  options: CallOptions = {},
): Promise<R> {
  checkOptions(options);
  return core.call(method, request, options);
}

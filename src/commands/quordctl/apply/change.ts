import { readableKey, textToBytes } from "../../../common/base/index.ts";
import type { Init } from "../../../wire/proto/index.ts";
import type { Unary } from "../../../client/core/index.ts";
import type { Caller } from "../../../client/policies/index.ts";

/** One write to the cluster. */
export type Step = (caller: Caller) => Promise<unknown>;

/** One line of the difference between the file and the cluster. */
export interface Difference {
  readonly action: "add" | "change" | "remove";
  readonly kind: "role" | "user" | "policy" | "authentication";
  readonly name?: string;
  /** The part that is added, changed or removed, if it is not the whole. It is safe to print. */
  readonly detail?: string;
}

/** A difference, and the writes that remove it. */
export interface Change extends Difference {
  readonly steps: readonly Step[];
}

export function step<Q, R>(method: Unary<Q, R>, request: Init<Q>): Step {
  return (caller) => caller.call(method, request);
}

const SIGNS = { add: "+", change: "~", remove: "-" } as const;

/** Such as `+ user shop: role shop`. */
export function lineOf({ action, kind, name, detail }: Difference): string {
  const subject = name === undefined ? kind : `${kind} ${shown(name)}`;
  return `${SIGNS[action]} ${subject}${detail === undefined ? "" : `: ${detail}`}`;
}

/** A name, in quotes if it has characters that a terminal would act on. */
export function shown(name: string): string {
  return readableKey(textToBytes(name));
}

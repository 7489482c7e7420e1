import type { Slices } from "../../common/base/index.ts";
import type { ErrorName } from "../../wire/proto/index.ts";

/**
 * The answer to the proposer of an entry. `message` must be sent before the next entry is applied.
 */
export interface Applied {
  readonly error: ErrorName | undefined;
  readonly message: Uint8Array | undefined;
  /** The message has a buffer of its own, so it can be sent without a copy. */
  readonly isOwned?: true;
}

export const NOTHING: Applied = { error: undefined, message: undefined };
export const NO_SPACE: Applied = { error: "noSpace", message: undefined };

/**
 * The answer to a request that exceeded the quota. A request with another error keeps that error.
 */
export function outOfSpace(applied: Applied): Applied {
  return applied.error === undefined ? NO_SPACE : applied;
}

export function* outOfSpaceLater(applying: Slices<Applied>): Slices<Applied> {
  return outOfSpace(yield* applying);
}

export function refuse(error: ErrorName): Applied {
  return { error, message: undefined };
}

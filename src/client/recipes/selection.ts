import { anyTextToBytes } from "../../common/base/index.ts";
import type { KeyRange } from "../../wire/proto/index.ts";
import { prefixEnd } from "../core/index.ts";

/** All keys that begin with `prefix`, or with `isExact` the one key of that name. */
export interface Selection {
  readonly prefix: string;
  readonly isExact?: boolean | undefined;
}

/** Whether `outer` has every key that `inner` can have. */
export function covers(outer: Selection, inner: Selection): boolean {
  if (outer.isExact) return inner.isExact === true && inner.prefix === outer.prefix;
  return inner.prefix.startsWith(outer.prefix);
}

/** Whether a key can be in both. */
export function overlap(a: Selection, b: Selection): boolean {
  return covers(a, b) || covers(b, a);
}

export function rangeOfSelection({ prefix, isExact }: Selection): KeyRange {
  const key = anyTextToBytes(prefix);
  return { key, rangeEnd: isExact ? new Uint8Array(0) : prefixEnd(key) };
}

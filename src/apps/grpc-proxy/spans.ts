import { bytesToKey } from "../../common/base/index.ts";
import type { api, KeyRange } from "../../wire/proto/index.ts";

/** The keys from `from` up to but excluding `to`, as strings with one character for each byte. */
export interface Span {
  readonly from: string;
  readonly to: string;
}

/** Sorts after every string of bytes. */
const END = "\u0100";

export const ALL_KEYS: Span = { from: "", to: END };

export function spanOf({ key, rangeEnd }: KeyRange): Span {
  const from = bytesToKey(key);
  const to = rangeEnd === undefined ? "" : bytesToKey(rangeEnd);
  return { from, to: to === "" ? `${from}\0` : to === "\0" ? END : to };
}

export const overlap = (a: Span, b: Span): boolean => a.from < b.to && b.from < a.to;

/** The keys that an operation may change, in either branch of a transaction. */
export function writtenBy(op: Partial<api.RequestOp>): KeyRange[] {
  const written: KeyRange[] = [];
  const visit = ({ requestPut, requestDeleteRange, requestTxn }: Partial<api.RequestOp>): void => {
    const range = requestPut ?? requestDeleteRange;
    if (range !== undefined) written.push(range);
    requestTxn?.success.forEach(visit);
    requestTxn?.failure.forEach(visit);
  };
  visit(op);
  return written;
}

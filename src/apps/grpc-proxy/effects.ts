import {
  api,
  BYTES,
  decodeMessage,
  hasMoreFields,
  type KeyRange,
  Reader,
} from "../../wire/proto/index.ts";
import { history, kv } from "../../client/core/index.ts";
import type { Method } from "./methods.ts";
import { writtenBy } from "./spans.ts";

/** A transaction with more fields is not decoded: a million objects would block the event loop. */
const FIELDS_MAX = 2000;
/** Limit of nested transactions, which protects the stack. */
const DEPTH_MAX = 1000;

/** What a put, a delete, a transaction or a rollback means for the cache. */
export interface Effects {
  readonly mayWrite: boolean;
  /** The keys that it writes or compares. Undefined if they are too many to list. */
  readonly ranges: readonly KeyRange[] | undefined;
}

/** Finds the effects of an encoded request. Throws `ProtoError` if the request is malformed. */
export function effectsOf(method: Pick<Method, "path">, bytes: Uint8Array): Effects {
  if (method.path === history.rollback.path) {
    const { dryRun, ...range } = decodeMessage(api.RollbackRequest, bytes);
    return { mayWrite: !dryRun, ranges: [range] };
  }
  if (method.path === kv.txn.path && hasMoreFields(api.TxnRequest, bytes, FIELDS_MAX)) {
    return { mayWrite: hasWrites(new Reader(bytes), 0), ranges: undefined };
  }
  const op = operationOf(method, bytes);
  const written = writtenBy(op);
  // Compared keys are invalidated too: after a failed comparison, a client reads the key again and
  // needs the new value.
  return { mayWrite: written.length > 0, ranges: [...written, ...(op.requestTxn?.compare ?? [])] };
}

export function operationOf(
  { path }: Pick<Method, "path">,
  bytes: Uint8Array,
): Partial<api.RequestOp> {
  if (path === kv.put.path) return { requestPut: decodeMessage(api.PutRequest, bytes) };
  if (path === kv.txn.path) return { requestTxn: decodeMessage(api.TxnRequest, bytes) };
  return { requestDeleteRange: decodeMessage(api.DeleteRangeRequest, bytes) };
}

const tagOf = (field: number): number => field * 8 + BYTES;
const [SUCCESS, FAILURE] = [2, 3].map(tagOf);
const [PUT, DELETE, TXN] = [2, 3, 4].map(tagOf);

/** Whether an encoded TxnRequest has a put or a delete, at any depth. */
function hasWrites(txn: Reader, depth: number): boolean {
  if (depth > DEPTH_MAX) txn.fail("exceeded maximum recursion depth");
  while (txn.next()) {
    if (txn.tag !== SUCCESS && txn.tag !== FAILURE) txn.skip();
    else if (isWrite(txn.nested(), depth)) return true;
  }
  return false;
}

function isWrite(op: Reader, depth: number): boolean {
  while (op.next()) {
    if (op.tag === PUT || op.tag === DELETE) return true;
    if (op.tag !== TXN) op.skip();
    else if (hasWrites(op.nested(), depth + 1)) return true;
  }
  return false;
}

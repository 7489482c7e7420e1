import { SliceBudget, type Slices } from "../../common/base/index.ts";
import {
  type DeleteRangeRequest,
  type ErrorName,
  type PutRequest,
  type RangeRequest,
  type RequestOp,
  SORT_ORDER,
  SORT_TARGET,
  type TxnRequest,
} from "../../wire/proto/index.ts";
import { hasOverlaps } from "./overlaps.ts";

/**
 * What a check returns: the name of the error, or undefined. The handlers in `api` check a request
 * before they read the store or propose the request. Source: etcd
 * `server/etcdserver/api/v3rpc/key.go`.
 */
type Refusal = ErrorName | undefined;

export function checkRange(request: RangeRequest): Refusal {
  if (request.key.length === 0) return "emptyKey";
  const { sortOrder, sortTarget } = request;
  if (sortOrder < 0 || sortOrder > SORT_ORDER.descend) return "invalidSortOption";
  if (sortTarget < 0 || sortTarget > SORT_TARGET.value) return "invalidSortOption";
  return undefined;
}

export function checkPut(request: PutRequest): Refusal {
  if (request.key.length === 0) return "emptyKey";
  if (request.ignoreValue && request.value.length !== 0) return "valueProvided";
  if (request.ignoreLease && request.lease !== 0n) return "leaseProvided";
  return undefined;
}

export function checkDeleteRange(request: DeleteRangeRequest): Refusal {
  return request.key.length === 0 ? "emptyKey" : undefined;
}

export function* checkTxn(request: TxnRequest, opsMax: number): Slices<Refusal> {
  const refusal = yield* checkTxnForm(request, opsMax, new SliceBudget());
  return refusal ?? ((yield* hasOverlaps(request)) ? "duplicateKey" : undefined);
}

/** The time that checking one operation or compare takes. */
const OP_NANOSECONDS = 200;

/**
 * Checks that no list of this txn is longer than `opsMax`, and that its compares and operations are
 * well formed. For nested txns, the limit is `opsMax` less the longest list of this txn.
 */
function* checkTxnForm(request: TxnRequest, opsMax: number, budget: SliceBudget): Slices<Refusal> {
  const { compare, success, failure } = request;
  const ops = Math.max(compare.length, success.length, failure.length);
  if (ops > opsMax) return "tooManyOps";
  if (compare.some(({ key }) => key.length === 0)) return "emptyKey";
  budget.spend((1 + compare.length + success.length + failure.length) * OP_NANOSECONDS);
  if (budget.isSpent()) yield;
  for (const op of [...success, ...failure]) {
    const refusal =
      op.kind === "txn" ? yield* checkTxnForm(op.txn, opsMax - ops, budget) : checkOp(op);
    if (refusal !== undefined) return refusal;
  }
  return undefined;
}

function checkOp(op: Exclude<RequestOp, { kind: "txn" }>): Refusal {
  switch (op.kind) {
    case "range":
      return checkRange(op.range);
    case "put":
      return checkPut(op.put);
    case "delete":
      return checkDeleteRange(op.delete);
    case "none":
      // This error is misleading, but it is the one that etcd returns.
      return "keyNotFound";
  }
}

/**
 * The spans of operations, with etcd's names and attributes (`etcdserver/v3_server.go`). Each
 * function begins a span below `parent`. Spans show keys, and never values.
 */
import { EMPTY_BYTES } from "../../../common/base/index.ts";
import type { Attributes, Span } from "../../../wire/grpc/index.ts";
import {
  isOpenEnd,
  type RangeRequest,
  type RequestOp,
  type TxnRequest,
  type WatchCreateRequest,
} from "../../../wire/proto/index.ts";
import { isReadOnly } from "../../../state/apply/index.ts";
import type { ProposalWaiter } from "../../../consensus/member/index.ts";
import type { Write } from "../admission/write.ts";

export function rangeSpan(parent: Span, request: RangeRequest): Span {
  return parent.child("range", { ...ofRange(request), keys_only: request.keysOnly });
}

export function rangeStreamSpan(parent: Span, request: RangeRequest): Span {
  return parent.child("range_streaming", ofRange(request));
}

function ofRange({ key, rangeEnd, revision, limit, countOnly }: RangeRequest): Attributes {
  return { range_begin: key, range_end: rangeEnd, rev: revision, limit, count_only: countOnly };
}

/** A rollback has no span of its own. */
export function writeSpan(parent: Span, write: Write): Span {
  switch (write.kind) {
    case "put":
      return parent.child("put", { key: write.put.key });
    case "delete": {
      const { key, rangeEnd } = write.delete;
      return parent.child("delete_range", { range_begin: key, range_end: rangeEnd });
    }
    case "txn":
      return write.isRollback ? parent : txnSpan(parent, write.txn);
    case "grant":
      return parent.child("lease_grant", { id: write.grant.ID, ttl: write.grant.TTL });
  }
}

export function txnSpan(parent: Span, request: TxnRequest): Span {
  const { compare, success, failure } = request;
  const kind = success.find((op) => op.kind !== "none")?.kind ?? "";
  return parent.child("txn", {
    compare_first_key: compare[0]?.key ?? "",
    success_first_key: success.map(keyOf).find((key) => key.length > 0) ?? "",
    success_first_type: kind === "delete" ? "delete_range" : kind,
    success_first_lease: success.find((op) => op.kind === "put")?.put.lease ?? -1,
    compare_len: compare.length,
    success_len: success.length,
    failure_len: failure.length,
    read_only: isReadOnly(request),
  });
}

function keyOf(op: RequestOp): Uint8Array {
  if (op.kind === "range") return op.range.key;
  if (op.kind === "put") return op.put.key;
  return op.kind === "delete" ? op.delete.key : EMPTY_BYTES;
}

export function watchSpan(parent: Span, request: WatchCreateRequest): Span {
  const { key, rangeEnd } = request;
  const isOpenEnded = isOpenEnd(rangeEnd);
  return parent.child("watch", {
    key,
    range_end: isOpenEnded ? "" : rangeEnd,
    start_rev: request.startRevision,
    progress_notify: request.progressNotify,
    prev_kv: request.prevKv,
    fragment: request.fragment,
  });
}

export interface TracedWaiter extends ProposalWaiter {
  readonly span?: Span | undefined;
}

/** A waiter that notes the result of a proposal in `span`, and passes it on to `waiter`. */
export function notingResult(span: Span, waiter: ProposalWaiter): ProposalWaiter {
  return {
    settle: (applied) => {
      span.event("Receive raft result");
      waiter.settle(applied);
    },
    fail: (failure) => {
      span.event("exception", { "exception.message": failure.message });
      waiter.fail(failure);
    },
    hasLeft: () => waiter.hasLeft?.(),
    wasSlow: (ms, outcome) => waiter.wasSlow?.(ms, outcome),
  };
}

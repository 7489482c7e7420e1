import { concatBytes, SliceBudget, type Slices } from "../../../common/base/index.ts";
import {
  api,
  decodeMessage,
  decodeTxnRequest,
  encodeMessage,
  type ErrorName,
  fail,
  Reader,
  REQUEST,
  type TxnRequest,
  VARINT,
} from "../../../wire/proto/index.ts";
import { costOfPut, RollbackPlan } from "../../../state/apply/index.ts";
import type { ProposalWaiter } from "../../../consensus/member/index.ts";
import type { HandlerContext } from "../context.ts";
import { shedding } from "../load/shedding.ts";
import type { UnaryCall } from "../unary-call.ts";

/** Tag of TxnResponse.succeeded. */
const SUCCEEDED_TAG = 16 + VARINT;
/** The time that checking the right to write one key takes. */
const KEY_NANOSECONDS = 500;

interface Prepared {
  /** The encoded reply, without its header and revision. */
  readonly outcome: Uint8Array;
  readonly seen: number;
  /**
   * The transaction, and the bytes that it counts against the quota. Undefined for a dry
   * run, and if there is nothing to write.
   */
  readonly txn?: {
    readonly bytes: Uint8Array;
    readonly cost: number;
    readonly decoded: TxnRequest;
  };
}

/** Plans a rollback from this member's store, and proposes it as a txn of the caller. */
export function rollback(context: HandlerContext, bytes: Uint8Array, call: UnaryCall): void {
  const request = decodeMessage(api.RollbackRequest, context.arena.copy(bytes));
  if (request.key.length === 0) return call.fail(fail("emptyKey"));
  if (request.toRevision < 1) return call.fail(fail("rollbackNoRevision"));
  context.linearizable(call, () => {
    const preparing = shedding(prepare(context, request, call), context.memory, call);
    context.run(call, preparing, (prepared) => {
      if (typeof prepared === "string") call.fail(fail(prepared));
      else propose(context, prepared, call);
    });
  });
}

function* prepare(
  { state, authorizer, revision }: HandlerContext,
  { key, rangeEnd, toRevision: to, seenRevision, dryRun }: api.RollbackRequest,
  { caller }: UnaryCall,
): Slices<Prepared | ErrorName> {
  const rights = authorizer.rightsOf(caller);
  const denial = rights.refusalToRead(key, rangeEnd) ?? authorizer.refusalOfRevision(caller);
  if (denial !== undefined) return denial;
  const seen = seenRevision || revision;
  const isStrict = !dryRun || seenRevision !== 0;
  const plan = new RollbackPlan(state, { key, rangeEnd, to, seen, isStrict });
  const refusal = yield* plan.prepare();
  if (refusal !== undefined) return refusal;
  const outcome = yield* plan.encodeOutcome();
  if (dryRun || plan.writes.length === 0) return { outcome, seen };
  const budget = new SliceBudget();
  let cost = 0;
  for (const write of plan.writes) {
    // `apply` makes the binding check. This early one keeps a user who may only read from putting
    // megabytes into the log.
    const refusalToWrite = rights.refusalToWrite(write.key);
    if (refusalToWrite !== undefined) return refusalToWrite;
    if (write.kind !== "deleted") cost += costOfPut(write);
    budget.spend(KEY_NANOSECONDS);
    if (budget.isSpent()) yield;
  }
  const bytes = yield* plan.encode();
  return {
    outcome,
    seen,
    txn: { bytes, cost, decoded: yield* decodeTxnRequest(new Reader(bytes)) },
  };
}

function propose(context: HandlerContext, { outcome, seen, txn }: Prepared, call: UnaryCall): void {
  const reply = (header: api.ResponseHeader, revision: number): void =>
    call.reply(concatBytes([encodeMessage(api.RollbackResponse, { header, revision }), outcome]));
  if (txn === undefined) return reply(context.header(seen), 0);
  if (context.refuseForQuota(txn.cost, call)) return;
  if (!context.memory.admits(txn.bytes.length)) return call.fail(fail("tooManyRequests"));
  const identity = context.authorizer.identify(call.caller);
  if (identity === undefined) return call.fail(fail("invalidAuthToken"));
  const waiter: ProposalWaiter = {
    isOwnRequest: true,
    fail: (failure) => call.fail(failure),
    settle: ({ error, message }) => {
      // A lease that has ended since the plan was made is reported as a conflict, like any
      // concurrent change.
      if (error !== undefined && error !== "leaseNotFound") return call.fail(fail(error));
      const header = message && headerIfSucceeded(message);
      if (header === undefined) call.fail(fail("rollbackConflict"));
      else reply(header, header.revision);
    },
  };
  const { ROLLBACK: cause } = api.CAUSE;
  context.guard.admit({
    operation: { kind: "txn", txn: txn.decoded },
    bytes: txn.bytes.length,
    call,
    waiter,
    propose: (admitted) =>
      context.member.propose(REQUEST.txn, txn.bytes, admitted, { ...identity, cause }),
  });
}

/**
 * Returns the header of an encoded TxnResponse if the transaction has succeeded, and otherwise
 * undefined. Only the first two fields are read, not its thousands of responses.
 */
function headerIfSucceeded(response: Uint8Array): api.ResponseHeader | undefined {
  const r = new Reader(response);
  r.next();
  const header = decodeMessage(api.ResponseHeader, r.view());
  return r.next() && r.tag === SUCCEEDED_TAG ? header : undefined;
}

/** The way of every put, delete, txn, rollback and grant into the log: checks, policies, proposal. */
import { spareMemory } from "../../../common/base/index.ts";
import { api, type Failure, fail, type Identity } from "../../../wire/proto/index.ts";
import type { HandlerContext } from "../context.ts";
import { type TracedWaiter, writeSpan } from "../stats/spans.ts";
import { firstRefusal, OVER_QUOTA } from "./checks.ts";
import { FIELDS, keptTxn, type KeyWrite, ofDelete, ofPut, type Write } from "./write.ts";

/**
 * Proposes the write, now or later, or fails its call. `waiter` gets the result of the proposal.
 * The caller must not use the bytes of the request afterwards.
 */
export function submit(
  context: HandlerContext,
  write: Write,
  waiter: TracedWaiter = write.call,
): void {
  const refusal = firstRefusal(write, context);
  if (refusal !== undefined) return refuse(context, write, refusal);
  write.call.span &&= writeSpan(write.call.span, write);
  const fits = context.state.quota.hasSpace(write.cost);
  if (write.kind === "grant") {
    if (fits) return propose(context, write, write.identity, waiter);
    return grantWhenSpace(context, { ...write, request: context.keep(write.request) }, waiter);
  }
  const passed = fits ? context.guard.pass(write, waiter) : undefined;
  if (passed !== undefined) propose(context, write, write.identity, passed);
  else submitUnderPolicies(context, kept(context, write), waiter);
}

function refuse({ member }: HandlerContext, { call }: Write, refusal: Failure): void {
  if (refusal !== OVER_QUOTA || !member.lowSpace.needsAlarm) return call.fail(refusal);
  // The alarm comes first, so that the client finds it when it looks.
  member.spawn(member.quotaAlarm.raise().then(() => call.fail(refusal)));
}

/** The place in the caller's queue bounds the number of grants that wait. */
function grantWhenSpace(context: HandlerContext, write: Write, waiter: TracedWaiter): void {
  const { member, guard } = context;
  const place = { call: write.call, user: write.identity!.user, bytes: write.request.length };
  if (!guard.order.join(place)) return write.call.fail(fail("tooManyRequests"));
  const waiting = member.lowSpace.wait(write.cost).then((hasSpace) => {
    guard.order.leave(place);
    if (!write.call.isOpen) return;
    if (hasSpace) propose(context, write, context.authorizer.identify(write.call.caller), waiter);
    else refuse(context, write, OVER_QUOTA);
  });
  member.spawn(waiting);
}

/** The same write in bytes that outlive the handler. */
function kept(context: HandlerContext, write: KeyWrite): KeyWrite {
  if (write.kind === "txn") return keptTxn(context, write);
  const describe = write.kind === "put" ? ofPut : ofDelete;
  const copy = describe(context, context.keep(write.request), write.call);
  // The token may have expired since the checks, even within this turn.
  return { ...copy, identity: write.identity };
}

function submitUnderPolicies(context: HandlerContext, write: KeyWrite, waiter: TracedWaiter): void {
  const { call, request } = write;
  context.guard.admit({
    operation: write,
    bytes: request.length,
    user: write.identity!.user,
    call,
    waiter,
    refuseForSpace: () => refuse(context, write, OVER_QUOTA),
    // While the write waited, its share may have been used up, or its token revoked.
    propose: (passed) => {
      const refusal = context.storeShares.refusal(write);
      if (refusal !== undefined) passed.fail(refusal);
      else propose(context, write, context.authorizer.identify(call.caller), passed);
    },
  });
}

function propose(
  context: HandlerContext,
  write: Write,
  identity: Identity | undefined,
  waiter: TracedWaiter,
): void {
  const author = identity && authorOf(write, identity);
  const reserving = context.storeShares.reserve(write, waiter);
  context.propose(author, FIELDS[write.kind], write.request, reserving);
  spareMemory.give(write.request);
}

/** The identity for the log, with what the request itself does not show. */
function authorOf(write: Write, identity: Identity): Identity {
  const isRollback = write.kind === "txn" && write.isRollback;
  return isRollback ? { ...identity, cause: api.CAUSE.ROLLBACK } : identity;
}

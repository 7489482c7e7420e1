import { type Failure, fail, internalRequestBytesMax } from "../../../wire/proto/index.ts";
import type { HandlerContext } from "../context.ts";
import { deletionFits } from "../load/mass-deletes.ts";
import { FIELDS, type Write } from "./write.ts";

/** Returns the refusal of a write, if it has one. Previews ask too, and leave no record. */
type Check = (write: Write, context: HandlerContext) => Failure | undefined;

/**
 * What every write must pass. etcd has the checks of quota, form and identity, in this order. The
 * policies come after the list, because a write may have to wait for them.
 */
const CHECKS: readonly Check[] = [share, quota, form, massDelete, memory, identity];

/** The one refusal that can raise the alarm NOSPACE. */
export const OVER_QUOTA: Failure = { ...fail("noSpace") };

export function firstRefusal(write: Write, context: HandlerContext): Failure | undefined {
  for (const check of CHECKS) {
    const refusal = check(write, context);
    if (refusal !== undefined) return refusal;
  }
  return undefined;
}

/** It comes before the quota, so that one holder's large request raises no alarm for all. */
function share(write: Write, context: HandlerContext): Failure | undefined {
  return context.storeShares.refusal(write);
}

/** A write that does not fit passes if it can wait for space, which it does after the policies. */
function quota(write: Write, context: HandlerContext): Failure | undefined {
  const { cost, call } = write;
  if (context.state.quota.hasSpace(cost)) return undefined;
  const { lowSpace } = context.member;
  // The proposal would refuse it too, but only after history has been removed for it.
  if (lowSpace.canWait && isTooLarge(write, context)) return fail("requestTooLarge");
  const canWait = call.isPreview ? lowSpace.wouldGetSpace(cost) : lowSpace.canWait;
  return canWait ? undefined : OVER_QUOTA;
}

/** Whether the write's log entry would exceed `--max-request-bytes`, which rollbacks may do. */
export function isTooLarge(write: Write, { limits }: HandlerContext): boolean {
  if (write.kind === "txn" && write.isRollback) return false;
  const bytes = internalRequestBytesMax(FIELDS[write.kind], write.request.length, write.identity);
  return bytes > limits.requestBytesMax;
}

function form({ flaw }: Write): Failure | undefined {
  return flaw && fail(flaw);
}

function massDelete({ deleted }: Write, context: HandlerContext): Failure | undefined {
  return deletionFits(context, deleted) ? undefined : fail("deleteTooLarge");
}

/**
 * A proposal stays in memory until it is applied. A delete passes anyway, because the next
 * compaction removes the deleted keys from memory.
 */
function memory({ kind, request }: Write, context: HandlerContext): Failure | undefined {
  const fits = kind === "delete" || context.memory.admits(request.length);
  return fits ? undefined : fail("tooManyRequests");
}

function identity(write: Write): Failure | undefined {
  return write.identity === undefined ? fail("invalidAuthToken") : undefined;
}

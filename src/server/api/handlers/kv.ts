import { copyBytes, spareMemory } from "../../../common/base/index.ts";
import {
  api,
  decodeDeleteRangeRequest,
  decodeMessage,
  decodePutRequest,
  fail,
  Reader,
  REQUEST,
} from "../../../wire/proto/index.ts";
import { checkDeleteRange, checkPut, costOfPut } from "../../../state/apply/index.ts";
import type { HandlerContext } from "../context.ts";
import { deleteFits } from "../load/mass-deletes.ts";
import { deleteSpan } from "../stats/spans.ts";
import type { UnaryCall } from "../unary-call.ts";

export function put(context: HandlerContext, request: Uint8Array, call: UnaryCall): void {
  const decoded = decodePutRequest(new Reader(request));
  if (context.refuseForQuota(costOfPut(decoded), call)) return;
  const refusal = checkPut(decoded);
  if (refusal !== undefined) return call.fail(fail(refusal));
  call.span &&= call.span.child("put", { key: decoded.key });
  const waiter = context.guard.pass(decoded, call);
  if (waiter === undefined) return putUnderPolicies(context, request, call);
  context.propose(REQUEST.put, request, call, waiter);
  spareMemory.give(request);
}

function putUnderPolicies(context: HandlerContext, request: Uint8Array, call: UnaryCall): void {
  const kept = context.keep(request);
  context.guard.admit({
    operation: { kind: "put", put: decodePutRequest(new Reader(kept)) },
    bytes: kept.length,
    call,
    propose: (waiter) => {
      context.propose(REQUEST.put, kept, call, waiter);
      spareMemory.give(kept);
    },
  });
}

/**
 * Calls `context.proposeAs` directly, because `context.propose` refuses requests while memory is
 * scarce. A deletion helps then: the next compaction removes the deleted keys from memory.
 */
export function deleteRange(context: HandlerContext, request: Uint8Array, call: UnaryCall): void {
  const decoded = decodeDeleteRangeRequest(new Reader(request));
  const refusal = checkDeleteRange(decoded);
  if (refusal !== undefined) return call.fail(fail(refusal));
  if (!deleteFits(context, decoded, call.caller)) return call.fail(fail("deleteTooLarge"));
  call.span &&= deleteSpan(call.span, decoded);
  if (context.policies.size === 0) {
    return context.proposeAs(call.caller, REQUEST.deleteRange, request, call);
  }
  const kept = context.arena.copy(request);
  context.guard.admit({
    operation: { kind: "delete", delete: decodeDeleteRangeRequest(new Reader(kept)) },
    bytes: kept.length,
    call,
    propose: (waiter) => context.proposeAs(call.caller, REQUEST.deleteRange, kept, waiter),
  });
}

/**
 * With `physical`, the client gets the reply when the compacted records are removed from the page
 * file.
 */
export function compact(context: HandlerContext, request: Uint8Array, call: UnaryCall): void {
  const { physical, revision } = decodeMessage(api.CompactionRequest, request);
  const { member } = context;
  const begun = member.now();
  context.proposeAs(call.caller, REQUEST.compaction, request, {
    span: call.span?.child("compact", { is_physical: physical, rev: revision }),
    fail: (failure) => call.fail(failure),
    settle: ({ error, message }) => {
      const appliedAt = member.now();
      if (error !== undefined || message === undefined) {
        call.settle({ error, message });
        return;
      }
      const reply = copyBytes(message);
      const done = () => {
        call.reply(reply);
        const steps = [
          ["process raft request", appliedAt - begun],
          ["physically toApply compaction", member.now() - appliedAt],
        ] as const;
        const ms = member.now() - begun;
        member.requestLog.trace({ operation: "compact", ms, details: { revision }, steps });
      };
      if (physical) member.spawn(member.compacted(revision).then(done));
      else done();
    },
  });
}

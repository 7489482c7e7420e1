import type { ServerCall } from "../../../wire/grpc/index.ts";
import {
  api,
  CODE,
  decodeMessage,
  encodeMessage,
  fail,
  prefixRange,
} from "../../../wire/proto/index.ts";
import { revisionAges as agesAt } from "../../../state/times/index.ts";
import type { HandlerContext } from "../context.ts";
import { type UsageReport, usageByPrefix } from "../insight/usage.ts";
import type { UnaryCall } from "../unary-call.ts";

const DURATION_MS_DEFAULT = 1000;
const DEPTH_DEFAULT = 2;

/** Counts the member's work for the requested time, then answers. */
export function activity(context: HandlerContext, bytes: Uint8Array, call: ServerCall): void {
  const request = decodeMessage(api.ActivityRequest, bytes);
  request.durationMs ||= DURATION_MS_DEFAULT;
  request.depth ||= DEPTH_DEFAULT;
  if (request.durationMs > api.ACTIVITY_LIMITS.durationMs) {
    const message = `duration_ms must be at most ${api.ACTIVITY_LIMITS.durationMs}`;
    return call.end({ code: CODE.invalidArgument, message });
  }
  context.activity.record(call, request, (report) => {
    // The caller may have lost the role while the member counted.
    const refusal = context.authorizer.refusal(call.caller, "root");
    if (refusal !== undefined) call.end(fail(refusal));
    else call.reply(encodeMessage(api.ActivityResponse, { header: context.header(), ...report }));
  });
}

/**
 * Reports how old the revisions are. Any user may ask, because the answer names no key, and every
 * reply's header shows the revision anyway.
 */
export function revisionAges(context: HandlerContext, _: Uint8Array, call: UnaryCall): void {
  call.whenCapacity(() => {
    const { times, store } = context.state;
    const header = context.header();
    context.run(call, agesAt(times, store, context.member.wallMs()), (spans) => {
      context.reply(call, api.RevisionAgesResponse, { header, spans });
    });
  });
}

/** Counts the keys and bytes under a prefix, from this member's index. */
export function usage(context: HandlerContext, bytes: Uint8Array, call: UnaryCall): void {
  const { prefix, depth } = decodeMessage(api.UsageRequest, context.arena.copy(bytes));
  call.whenCapacity(() => {
    const denial = context.authorizer.refusalToRead(call.caller, prefixRange(prefix));
    if (denial !== undefined) return call.fail(fail(denial));
    const header = context.header();
    const reply = (report: UsageReport): void =>
      context.reply(call, api.UsageResponse, { header, ...report });
    const counting = usageByPrefix(context.state.store, prefix, depth || 1);
    context.run(call, counting, reply, "runInBackground");
  });
}

/** Lists the largest holders of each resource, as far as the caller may know them. */
export function holders(context: HandlerContext, _: Uint8Array, call: UnaryCall): void {
  call.whenCapacity(() => {
    const resources = context.holders.report(call.caller);
    context.reply(call, api.HoldersResponse, { header: context.header(), resources });
  });
}

import { copyBytes } from "../../../common/base/index.ts";
import { api, decodeMessage, REQUEST } from "../../../wire/proto/index.ts";
import { submit } from "../admission/admission.ts";
import { ofDelete, ofPut } from "../admission/write.ts";
import type { HandlerContext } from "../context.ts";
import type { UnaryCall } from "../unary-call.ts";

export function put(context: HandlerContext, request: Uint8Array, call: UnaryCall): void {
  submit(context, ofPut(context, request, call));
}

export function deleteRange(context: HandlerContext, request: Uint8Array, call: UnaryCall): void {
  submit(context, ofDelete(context, request, call));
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

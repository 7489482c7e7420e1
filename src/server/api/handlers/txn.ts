import type { Slices } from "../../../common/base/index.ts";
import {
  api,
  decodeForLog,
  type ErrorName,
  fail,
  type TxnRequest,
  txnText,
} from "../../../wire/proto/index.ts";
import {
  type Applied,
  isReadOnly,
  isSerializable,
  Transaction,
  TxnReply,
} from "../../../state/apply/index.ts";
import { errorText, OPERATION } from "../../../consensus/member/index.ts";
import { submit } from "../admission/admission.ts";
import { ofTxn, type TxnWrite } from "../admission/write.ts";
import type { HandlerContext } from "../context.ts";
import { malformed } from "../malformed.ts";
import { countsOfTxn, foundByTxn, UNCOUNTED } from "../stats/slow-requests.ts";
import { txnSpan } from "../stats/spans.ts";
import type { UnaryCall } from "../unary-call.ts";

/** Transactions that write go through the log; the others read the store as a Range does. */
export function txn(context: HandlerContext, request: Uint8Array, call: UnaryCall): void {
  whenDecoded(context, context.keep(request), call, (write) => route(context, write));
}

/** Calls `next` with the decoded txn, now or later, or fails the call. `kept` must stay valid. */
export function whenDecoded(
  context: HandlerContext,
  kept: Uint8Array,
  call: UnaryCall,
  next: (write: TxnWrite) => void,
): void {
  const proceed = (write: TxnWrite | undefined): void => {
    if (write !== undefined) next(write);
  };
  const step = checked(context, kept, call).next();
  if (step.done === true) return proceed(step.value);
  // The check takes more than one slice. It is queued and later starts over, so that only the bytes
  // of the request wait in memory.
  const checking = context.longChecks.add(kept.length, async () => {
    if (!call.isOpen) return;
    const write = await context.member.promptSlicer.run(checked(context, kept, call));
    if (call.isOpen) proceed(write);
  });
  if (checking === undefined) call.fail(fail("tooManyRequests"));
  else context.member.spawn(checking);
}

/** If the request cannot be decoded, fails the call and returns undefined. */
function* checked(
  context: HandlerContext,
  request: Uint8Array,
  call: UnaryCall,
): Slices<TxnWrite | undefined> {
  try {
    return yield* ofTxn(context, request, call);
  } catch (error) {
    call.fail(malformed(error));
    return undefined;
  }
}

function route(context: HandlerContext, write: TxnWrite): void {
  const { txn: decoded, request, call, flaw } = write;
  if (!isReadOnly(decoded)) {
    if (flaw === undefined) context.activity.readByTxn(decoded, 0);
    return submit(context, write);
  }
  if (flaw !== undefined) return call.fail(fail(flaw));
  call.span &&= txnSpan(call.span, decoded);
  const arrived = context.member.now();
  const read = () =>
    context.member.spawn(readTxn(context, decoded, { bytes: request, arrived }, call));
  if (isSerializable(decoded)) call.whenCapacity(read);
  else context.linearizable(call, read);
}

/**
 * Runs a transaction that only reads. All its reads must see one revision: if that revision is
 * compacted meanwhile, the transaction runs again.
 */
async function readTxn(
  context: HandlerContext,
  request: TxnRequest,
  { bytes, arrived }: { readonly bytes: Uint8Array; readonly arrived: number },
  call: UnaryCall,
): Promise<void> {
  const { store, lessor } = context.state;
  const begun = context.member.now();
  for (;;) {
    const reading = context.lists.run<Applied | ErrorName | "again">(call, {
      begin: () => runReadTxn(context, new Transaction(store, lessor), request, call),
      bytesOf: (answer) => (typeof answer === "string" ? 0 : (answer.message?.length ?? 0)),
    });
    const result = reading instanceof Promise ? await reading : reading;
    if (result === "again") continue;
    const ms = context.member.now() - begun;
    context.member.metrics.requests.observe(OPERATION.readonlyTxn, typeof result !== "string", ms);
    const applied = typeof result === "string" ? { error: result, message: undefined } : result;
    const { error, message } = applied;
    const waitedMs = begun - arrived;
    if (context.member.requestLog.shouldLogRead(waitedMs + ms, ms)) {
      logSlow(context, call, { bytes, ms, waitedMs, message, error });
    }
    context.activity.readByTxn(request, message?.length ?? 0);
    call.settle(applied);
    return;
  }
}

function* runReadTxn(
  context: HandlerContext,
  transaction: Transaction,
  request: TxnRequest,
  { caller }: UnaryCall,
): Slices<Applied | ErrorName | "again"> {
  const { authorizer, revision } = context;
  const denial =
    authorizer.refusal(caller, "no bad token") ??
    (yield* context.check(caller).txn(request)) ??
    authorizer.refusalOfRevision(caller);
  if (denial !== undefined) return denial;
  const reply = new TxnReply(context.state.quota.usedBytes);
  const refusal = yield* transaction.read(request, revision, reply);
  return (
    refusal ?? reply.finish(context.replies.message(revision, context.raftTerm)) ?? "replyTooLarge"
  );
}

interface SlowTxn {
  readonly bytes: Uint8Array;
  /** Time that the reads took. */
  readonly ms: number;
  /** Time before the reads could run. */
  readonly waitedMs: number;
  readonly message: Uint8Array | undefined;
  readonly error: ErrorName | undefined;
}

function logSlow(context: HandlerContext, call: UnaryCall, slow: SlowTxn): void {
  const { ms, waitedMs, message } = slow;
  const { requestLog } = context.member;
  const request = decodeForLog(api.TxnRequest, slow.bytes);
  const found = message && foundByTxn(message);
  const error = slow.error && errorText(slow.error);
  const text = request === undefined ? `size:${slow.bytes.length}` : txnText(request);
  requestLog.read({ kind: "txn", ms, request: text, found, error });
  requestLog.trace({
    operation: "transaction",
    ms: ms + waitedMs,
    details: { read_only: true },
    steps: [
      ["agreement among raft nodes before linearized reading", waitedMs],
      ["range keys from bolt db", ms],
    ],
  });
  call.logSlow?.(ms + waitedMs, request === undefined ? UNCOUNTED : countsOfTxn(request, message));
}

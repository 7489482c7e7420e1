import type { Slices } from "../../../common/base/index.ts";
import { messageLength } from "../../../wire/grpc/index.ts";
import {
  decodeRangeRequest,
  type ErrorName,
  type Failure,
  fail,
  type RangeRequest,
  Reader,
} from "../../../wire/proto/index.ts";
import type { RangeResult } from "../../../storage/mvcc/index.ts";
import { checkRange } from "../../../state/apply/index.ts";
import { errorText, OPERATION } from "../../../consensus/member/index.ts";
import type { HandlerContext } from "../context.ts";
import { type RangeReply, rangeDetails } from "../stats/slow-requests.ts";
import { rangeSpan } from "../stats/spans.ts";
import type { UnaryCall } from "../unary-call.ts";

const SMALL_PAIR_BYTES = 64 * 1024;

export function range(context: HandlerContext, bytes: Uint8Array, call: UnaryCall): void {
  const request = decodeRangeRequest(new Reader(bytes));
  const refusal = checkRange(request);
  if (refusal !== undefined) {
    call.fail(fail(refusal));
    return;
  }
  call.span &&= rangeSpan(call.span, request);
  // The key is copied: the read may have to wait, and its buffer is reused after this function
  // returns.
  request.key = context.arena.copy(request.key);
  if (request.rangeEnd.length > 0) request.rangeEnd = context.arena.copy(request.rangeEnd);
  const read = new RangeRead(context, request, call);
  if (request.serializable) call.whenCapacity(() => read.run());
  else context.member.linearizable(read);
}

export function isSerializableRange(bytes: Uint8Array): boolean {
  return decodeRangeRequest(new Reader(bytes)).serializable;
}

/** The bytes with which a result counts in its holder's share. */
export function rangeBytes(result: RangeResult | ErrorName): number {
  return typeof result === "string" ? 0 : result.kvs.byteLength;
}

/** One Range. The member calls `ready` when a linearizable read may run, or else `fail`. */
class RangeRead {
  readonly #context: HandlerContext;
  readonly #request: RangeRequest;
  readonly #call: UnaryCall;
  #arrived: number;
  #begun: number;

  constructor(context: HandlerContext, request: RangeRequest, call: UnaryCall) {
    this.#context = context;
    this.#arrived = this.#begun = context.member.now();
    this.#request = request;
    this.#call = call;
  }

  ready(): void {
    const { member } = this.#context;
    const readyAt = member.now();
    this.#call.whenCapacity(() => {
      this.#begun = member.now();
      // Time in which the client did not fetch earlier replies does not count as slowness.
      this.#arrived += this.#begun - readyAt;
      this.run();
    });
  }

  run(): void {
    const { member, lists } = this.#context;
    const mayBegin = lists.mayBegin(this.#request, this.#call.caller);
    if (mayBegin === true) return this.#read();
    const begin = (fits: boolean) => (fits ? this.#read() : this.#done("tooManyRequests"));
    member.spawn(mayBegin.then(begin));
  }

  #read(): void {
    const result = this.#context.lists.run<RangeResult | ErrorName>(this.#call, this);
    if (result instanceof Promise) return this.#await(result);
    this.#done(result);
  }

  #await(result: Promise<RangeResult | ErrorName>): void {
    const { member, state } = this.#context;
    const { key, rangeEnd, revision } = this.#request;
    if (rangeEnd.length === 0 && state.store.pairBytes(key, revision) <= SMALL_PAIR_BYTES) {
      this.#call.expectSmallReply?.();
    }
    member.spawn(result.then((late) => this.#done(late)));
  }

  /**
   * etcd fails a read during which users or roles have changed. Invariant: a caller sees only what
   * was stored while it had the right. The check and the choice of the revision are one step, which
   * a read repeats if it starts over.
   */
  *begin(): Slices<RangeResult | ErrorName> {
    const { authorizer, state } = this.#context;
    const denial = authorizer.refusalToRead(this.#call.caller, this.#request);
    return denial ?? (yield* state.store.range(this.#request));
  }

  bytesOf(result: RangeResult | ErrorName): number {
    return rangeBytes(result);
  }

  #done(result: RangeResult | ErrorName): void {
    const isOk = typeof result !== "string";
    const ms = this.#measure(isOk, this.#begun);
    const isSlow = this.#context.member.requestLog.shouldLogRead(ms);
    if (isOk) this.#reply(result, isSlow ? ms : undefined);
    else {
      if (isSlow) this.#logSlow(ms, errorText(result));
      this.#call.fail(fail(result));
    }
  }

  /**
   * Sends the result. `slowMs` is the duration of a read that must be logged as slow, and undefined
   * for other reads.
   */
  #reply(result: RangeResult, slowMs: number | undefined): void {
    const message = this.#context.replies.range(result, this.#context.raftTerm);
    if (slowMs !== undefined) this.#logSlow(slowMs, undefined, { result, message });
    const { activity } = this.#context;
    if (activity.isRecording) activity.read(this.#request.key, messageLength(message));
    this.#call.reply(message, message instanceof Uint8Array ? "copy" : "recycled");
  }

  fail(failure: Failure): void {
    const ms = this.#measure(false, undefined);
    if (this.#context.member.requestLog.shouldLogRead(ms)) this.#logSlow(ms, failure.message);
    this.#call.fail(failure);
  }

  /**
   * Records the duration in the metrics, and returns the milliseconds since the request arrived.
   * `begun` is when the store was read, or undefined if it never was.
   */
  #measure(isOk: boolean, begun: number | undefined): number {
    const { member } = this.#context;
    const now = member.now();
    const ms = now - this.#arrived;
    if (begun !== undefined) member.metrics.ranges.observe(OPERATION.range, isOk, now - begun);
    member.metrics.requests.observe(OPERATION.range, isOk, ms);
    return ms;
  }

  #logSlow(ms: number, error: string | undefined, reply?: RangeReply): void {
    const { requestLog } = this.#context.member;
    const range = rangeDetails(this.#request, reply);
    requestLog.read({ kind: "range", ms, request: range.request.text, found: range.found, error });
    requestLog.trace({
      operation: "range",
      ms,
      details: range.details,
      steps: [
        ["agreement among raft nodes before linearized reading", this.#begun - this.#arrived],
        ["range keys from bolt db", ms - (this.#begun - this.#arrived)],
      ],
    });
    this.#call.logSlow?.(ms, range);
  }
}

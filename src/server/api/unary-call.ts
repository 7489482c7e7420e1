import { concatBytes } from "../../common/base/index.ts";
import type {
  Caller,
  CallHooks,
  Message,
  ServerCall,
  Span,
  Ownership,
} from "../../wire/grpc/index.ts";
import { type Failure, fail } from "../../wire/proto/index.ts";
import type { Applied } from "../../state/apply/index.ts";
import type { Member, Outcome, ProposalWaiter } from "../../consensus/member/index.ts";
import { failureFor } from "./load/stalled-disk.ts";
import { type Counts, countsOf, traceOf, UNCOUNTED } from "./stats/slow-requests.ts";

/**
 * A unary call, as its handler sees it. The handler calls `reply`, `fail` or `settle` once, now or
 * later. A reply to a call that has ended is dropped.
 */
export interface UnaryCall extends ProposalWaiter {
  readonly caller: Caller;
  /** The innermost span of a traced call. A handler replaces it with the span of its operation. */
  span?: Span | undefined;
  /** Set if the call only asks whether a write would pass. Its refusal is not counted or logged. */
  isPreview?: true;
  /** Missing if the member itself makes the call. */
  readonly hooks?: CallHooks;
  /** False when the client does not wait for the reply any more. */
  readonly isOpen: boolean;
  /** Whether the call serves a lock or an election. Then its reads do not queue behind lists. */
  readonly isPrompt?: boolean;
  /**
   * Runs `work`, which makes the reply, once the connection has capacity for it; never if the call
   * ends before.
   */
  whenCapacity(work: () => void): void;
  /** Says that the reply is late but small, so the connection may begin more replies meanwhile. */
  expectSmallReply?(): void;
  /**
   * `ownership`: "copy" if the handler will reuse the bytes, "owned" if not. Without it, a message
   * in one piece is copied and a message in parts is not.
   */
  reply(message: Message, ownership?: Ownership): void;
  fail(failure: Failure): void;
  /** Writes a slow request to the log. */
  logSlow?(ms: number, counts: Counts): void;
}

/**
 * A unary call of a client, by gRPC or as JSON. The handler measures how long the request takes.
 */
export class RemoteCall implements UnaryCall {
  readonly #call: ServerCall;
  protected readonly member: Member;
  span: Span | undefined;

  constructor(call: ServerCall, member: Member) {
    this.#call = call;
    this.member = member;
    this.span = call.hooks.span;
  }

  get caller(): Caller {
    return this.#call.caller;
  }

  get hooks(): CallHooks {
    return this.#call.hooks;
  }

  get isOpen(): boolean {
    return this.#call.isOpen;
  }

  whenCapacity(work: () => void): void {
    if (this.#call.whenCapacity === undefined) work();
    else this.#call.whenCapacity(work);
  }

  expectSmallReply(): void {
    this.#call.hasSmallAnswer = true;
  }

  reply(message: Message, ownership?: Ownership): void {
    this.#call.reply(message, ownership ?? (message instanceof Uint8Array ? "copy" : "owned"));
  }

  fail(failure: Failure): void {
    this.#call.end(failureFor(this.#call, failure));
  }

  settle(applied: Applied): void {
    settle(this, applied);
  }

  hasLeft(): boolean {
    return !this.isOpen;
  }

  wasSlow(ms: number, outcome: Outcome | undefined): void {
    if (!this.member.requestLog.shouldLog(ms)) return;
    this.logSlow(ms, outcome === undefined ? UNCOUNTED : countsOf(outcome));
    const trace = outcome && traceOf(outcome, ms);
    if (trace !== undefined) this.member.requestLog.trace(trace);
  }

  logSlow(ms: number, counts: Counts): void {
    const { path, caller } = this.#call;
    this.member.requestLog.answered({ path, remote: caller.address, ms, ...counts });
  }
}

/** A call of a client whose handler does not measure the time: it is measured here. */
export class TimedCall extends RemoteCall {
  readonly #begun = this.member.now();

  override reply(message: Message, ownership?: Ownership): void {
    super.reply(message, ownership);
    this.#ended();
  }

  override fail(failure: Failure): void {
    super.fail(failure);
    this.#ended();
  }

  override wasSlow(): void {}

  #ended(): void {
    const ms = this.member.now() - this.#begun;
    if (this.member.requestLog.shouldLog(ms)) this.logSlow(ms, UNCOUNTED);
  }
}

/** Replies with the result of an applied entry. */
export function settle(call: Pick<UnaryCall, "reply" | "fail">, applied: Applied): void {
  const { error, message, isOwned } = applied;
  if (error !== undefined) call.fail(fail(error));
  else if (message !== undefined) call.reply(message, isOwned ? "owned" : "copy");
}

/** The message in one piece. */
export function whole(message: Message): Uint8Array {
  return message instanceof Uint8Array ? message : concatBytes(message);
}

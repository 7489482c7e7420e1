import { jsonNumber } from "../../../common/base/index.ts";
import { type Failure, fail, MESSAGE_TYPE, type Message } from "../../../wire/proto/index.ts";
import type { State } from "../../../state/apply/index.ts";
import { message, type RawNode, type ReadState } from "../../raft/index.ts";
import type { Leadership } from "../leader/leadership.ts";
import type { MemberMetrics } from "../checks/metrics.ts";
import type { BasicLogger, TextPort, TimePort } from "../ports.ts";
import type { DiskMonitor } from "../health/disk-monitor.ts";
import { isQuorumWith } from "./pair-quorum.ts";
import { ReadQueue, type ReadWaiter } from "./read-queue.ts";

/** After this time raft is asked again (etcd: `readIndexRetryTime`). */
const RETRY_MS = 500;

export const CONTEXT_BYTES = 8;

export interface LinearizableReadsOptions {
  readonly memberId: bigint;
  readonly state: State;
  readonly node: RawNode;
  readonly leadership: Leadership;
  readonly diskMonitor: Pick<DiskMonitor, "refusal">;
  readonly time: TimePort;
  readonly logger: BasicLogger;
  readonly text: TextPort;
  readonly metrics: MemberMetrics;
  readonly requestTimeoutMs: number;
  readonly nextId: () => bigint;
  readonly send: (message: Message) => void;
  /** See `HistoryGuard.needsConfirmation`. */
  readonly needsConfirmation: (request: Message) => boolean;
  /** Called after raft was asked, since it may then have messages to send. */
  readonly asked: () => void;
  /** Sends the replies that were written. */
  readonly flush: () => void;
  readonly isStopped: () => boolean;
}

/**
 * Linearizable reads (thesis §6.4). Before a read, raft is asked for the read index: the commit
 * index, confirmed by a quorum of members that still follow the leader. The read waits until this
 * index is applied here. It then sees every write that was acknowledged before it began. All reads
 * of a turn share one request to raft.
 *
 * Replicas read too, which etcd's learners cannot. Their leader may be a lone voter of etcd, which
 * answers before it has committed in its term T. So a read also waits until an entry of term T or
 * later is applied here. That is enough, on these premises:
 *
 * 1. The read index covers all that the leader has committed in T.
 * 2. All that was committed in earlier terms precedes the first entry of T (paper §5.4.3).
 * 3. This member is in T or a later term once raft has taken the answer.
 *
 * Every other leader's read index is of term T already, so this adds no wait.
 */
export class LinearizableReads {
  readonly #options: LinearizableReadsOptions;
  readonly #reads = new ReadQueue();
  #isScheduled = false;
  #askedAt = 0;
  /** The context of the last request to raft for a read index. */
  #context = 0n;

  constructor(options: LinearizableReadsOptions) {
    this.#options = options;
  }

  /** Calls the waiter when everything acknowledged before this call has been applied here. */
  linearizable(waiter: ReadWaiter): void {
    const { isStopped, diskMonitor } = this.#options;
    const refusal = isStopped()
      ? fail("stopped")
      : (diskMonitor.refusal ?? this.#reads.add(waiter));
    if (refusal === undefined) this.#beginSoon();
    else waiter.fail(refusal);
  }

  /** `linearizable` as a promise, which resolves to undefined, or to the error. */
  caughtUp(): Promise<Failure | undefined> {
    const { promise, resolve } = Promise.withResolvers<Failure | undefined>();
    this.linearizable({ ready: () => resolve(undefined), fail: resolve });
    return promise;
  }

  /**
   * Handles another member's request for the read index. It is answered at once if the two are a
   * quorum. Otherwise it gets the index of this leader's next batch, so one heartbeat confirms the
   * reads of all members. Returns false if this member is not an established leader: the caller
   * must then pass the message to raft.
   */
  answer(request: Message): boolean {
    const { leadership, node, needsConfirmation } = this.#options;
    if (!leadership.isEstablished) return false;
    const status = node.status();
    if (isQuorumWith(request.from, status, node.log) && !needsConfirmation(request)) {
      this.#sendIndex(request, status.commit);
    } else {
      this.#reads.addOther((index) => this.#sendIndex(request, index));
      this.#beginSoon();
    }
    return true;
  }

  #sendIndex({ from, entries }: Message, index: number): void {
    const { node, memberId, send } = this.#options;
    const { term, softState } = node.status();
    // The asker takes the term and the mark for a leader's. It will ask the next leader.
    if (softState.role !== "leader") return;
    const type = MESSAGE_TYPE.readIndexResp;
    send(message({ type, to: from, from: memberId, term, index, entries }));
  }

  /** Reads that arrive in the rest of this turn join the batch. */
  #beginSoon(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#options.time.soon(() => {
      this.#isScheduled = false;
      this.#begin();
    }, "gather");
  }

  #begin(): void {
    const { time, nextId, isStopped } = this.#options;
    if (!this.#reads.mayBegin || isStopped()) return;
    const context = nextId();
    this.#reads.begin(context, time.now());
    this.#ask(context);
  }

  /** The first entry of this leader's term is applied, so raft can answer now. */
  termBegan(): void {
    if (!this.#reads.isAsking || this.#options.isStopped()) return;
    this.#options.logger.info("first commit in current term: resending ReadIndex request");
    this.askAgain();
  }

  /**
   * Asks raft again, with a new context. A request is lost if its leader fails, or if there was no
   * leader.
   */
  askAgain(): void {
    const { nextId, metrics, isStopped } = this.#options;
    if (!this.#reads.isAsking || isStopped()) return;
    const context = nextId();
    metrics.slowReadIndexes++;
    this.#reads.askAgain(context);
    this.#ask(context);
  }

  /**
   * Asks raft for the read index, unless this member is a new leader that has not yet applied an
   * entry of its own term. Such a leader may lack writes that earlier leaders have acknowledged, so
   * its reads wait, and `termBegan` asks again.
   */
  #ask(context: bigint): void {
    const { leadership, node, time, asked } = this.#options;
    this.#askedAt = time.now();
    this.#context = context;
    if (!leadership.isEstablished && leadership.isOwn) return;
    node.readIndex(contextBytes(context));
    // A leader without followers answers at once, also while the log is being written.
    this.confirm(node.takeReadStates());
    asked();
  }

  /** Raft has answered requests for a read index. */
  confirm(states: readonly ReadState[]): void {
    if (states.length === 0) return;
    const { term } = this.#options.node.status();
    for (const { context, index } of states) {
      const id = contextOf(context);
      if (!this.#reads.confirm(id, { index, term })) this.#ignored(id);
    }
    this.release();
    this.#options.flush();
    this.#begin();
  }

  /** The answer came too late: the reads have timed out, or an earlier answer released them. */
  #ignored(context: bigint): void {
    const { logger, metrics } = this.#options;
    metrics.slowReadIndexes++;
    logger.warn(
      "ignored out-of-date read index response; local node read indexes queueing up and waiting " +
        "to be in sync with leader",
      { "received-request-id": jsonNumber(context) },
    );
  }

  /** Releases the reads whose index is applied. */
  release(): void {
    const { appliedIndex: index, appliedTerm: term } = this.#options.state;
    this.#reads.release({ index, term });
  }

  tick(): void {
    const { time, metrics, logger, text, requestTimeoutMs: timeoutMs } = this.#options;
    const now = time.now();
    const wasAsking = this.#reads.isAsking;
    metrics.readIndexesFailed += this.#reads.expire(now, timeoutMs);
    if (wasAsking && !this.#reads.isAsking)
      logger.warn(TIMED_OUT, { timeout: text.duration(timeoutMs) });
    if (now - this.#askedAt >= RETRY_MS) this.#retry();
    this.#begin();
  }

  #retry(): void {
    const { logger, text, isStopped } = this.#options;
    if (!this.#reads.isAsking || isStopped()) return;
    logger.warn("waiting for ReadIndex response took too long, retrying", {
      "sent-request-id": jsonNumber(this.#context),
      "retry-timeout": text.duration(RETRY_MS),
    });
    this.askAgain();
  }

  failAll(failure: Failure): void {
    this.#reads.failAll(failure);
  }
}

const TIMED_OUT = "timed out waiting for read index response (local node might have slow network)";

/**
 * Encodes the context of a read, in 8 bytes, big-endian. The context is a request id, so an answer
 * that was meant for an earlier run of this member cannot match it.
 */
export function contextBytes(context: bigint): Uint8Array {
  const bytes = new Uint8Array(CONTEXT_BYTES);
  new DataView(bytes.buffer).setBigUint64(0, context);
  return bytes;
}

function contextOf(bytes: Uint8Array): bigint {
  if (bytes.length !== CONTEXT_BYTES) return 0n;
  return new DataView(bytes.buffer, bytes.byteOffset, CONTEXT_BYTES).getBigUint64(0);
}

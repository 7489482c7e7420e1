import type { Slices } from "../../../common/base/index.ts";
import type { Member } from "../../../consensus/member/index.ts";
import type { UnaryCall } from "../unary-call.ts";

/** The bounds of one queue. At each of them, a write is refused as "too many requests". */
const WRITES_MAX = 4096;
const BYTES_MAX = 64 * 1024 * 1024;
const WAIT_MS_MAX = 5000;

export interface WaitingWrite {
  readonly call: UnaryCall;
  readonly bytes: number;
  isBlocked(): boolean;
  /** Checks the write again from the beginning. */
  resume(): Slices<void>;
  /** Refuses the write, which has waited too long. */
  giveUp(): void;
}

/**
 * The writes that wait for room in one prefix, oldest first. They wait, and are not refused, since
 * the proposals before them may yet fail or take less than they have reserved.
 */
export class WaitingWrites {
  readonly #member: Member;
  readonly #queue: { readonly write: WaitingWrite; readonly deadline: number }[] = [];
  #bytes = 0;
  #isAwake = false;

  constructor(member: Member) {
    this.#member = member;
  }

  get isEmpty(): boolean {
    return this.#queue.length === 0;
  }

  /** Returns false if the queue is full. */
  add(write: WaitingWrite): boolean {
    if (this.#queue.length === WRITES_MAX || this.#bytes + write.bytes > BYTES_MAX) return false;
    this.#queue.push({ write, deadline: this.#member.now() + WAIT_MS_MAX });
    this.#bytes += write.bytes;
    return true;
  }

  /** Call when room may have become free, and at intervals for the deadlines. */
  wake(): void {
    if (this.#isAwake) return;
    this.#isAwake = true;
    this.#member.runSoon(() => this.#resumeAll());
  }

  *#resumeAll(): Slices<void> {
    // A write that has to wait again joins the end of the queue, and is left for the next time.
    for (let left = this.#queue.length; left > 0; left--) {
      const { write, deadline } = this.#queue[0]!;
      const isBlocked = write.call.isOpen && write.isBlocked();
      if (isBlocked && this.#member.now() < deadline) break;
      this.#queue.shift();
      this.#bytes -= write.bytes;
      if (isBlocked) write.giveUp();
      else if (write.call.isOpen) yield* write.resume();
      yield;
    }
    this.#isAwake = false;
    if (this.#queue[0]?.write.isBlocked() === false) this.wake();
  }
}

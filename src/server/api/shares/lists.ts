import type { SliceResult, Slices } from "../../../common/base/index.ts";
import type { Caller } from "../../../wire/grpc/index.ts";
import type { Holder } from "../../../wire/policy/index.ts";
import type { RangeRequest } from "../../../wire/proto/index.ts";
import type { Member } from "../../../consensus/member/index.ts";
import type { MemoryLevel, MemoryPort } from "../context.ts";
import { mayRead, shedding } from "../load/shedding.ts";
import type { UnaryCall } from "../unary-call.ts";
import type { MemoryShares } from "./memory-shares.ts";
import { Tally } from "./tally.ts";

/** Long reads of one holder that run at a time in a shared cluster: as many as of one connection. */
const RUNNING_MAX = 8;
/** Cancelled calls are dropped from the waiters whenever this part of them is new. */
const UNSWEPT_PART = 1 / 8;
/** A read may load this many pages without counting as long: a single key can need several. */
const SHORT_LOADS_MAX = 8;
/** A shorter answer is not counted. A request of this size is a light one for `MemoryPort`. */
const SMALL_BYTES = 32 * 1024;

type ListCall = Pick<UnaryCall, "caller" | "isOpen" | "fail" | "isPrompt">;
type Gauge = Pick<MemoryPort, "admits">;

interface Read<T> {
  /** Begins the read. It is called a second time if the read has to wait. */
  begin(): Slices<T>;
  /** The size of a result. Without this method, only long reads count for their holder. */
  bytesOf?(result: T): number;
  /** Is asked before each slice but the first; the member's own by default. */
  readonly memory?: Gauge;
}

interface Waiter {
  readonly call: ListCall;
  readonly wake: () => void;
}

interface Waiting {
  /** Oldest first, and never empty. Each connection bounds its open calls in it. */
  readonly waiters: Waiter[];
  /** How many have come since cancelled calls were last dropped. */
  unswept: number;
}

/** Long reads that wait for each other if they have the same holder. */
interface Queue {
  /** Reads that run or wait. */
  readonly counts: Tally<Holder>;
  readonly waiting: Map<Holder, Waiting>;
}

/**
 * Runs the reads of ranges. A read of more than one slice is long. Where shares apply, the long
 * reads of each user wait for each other, so that they neither fill the memory nor queue up before
 * those of others. The reads of locks and elections wait only for their own kind.
 */
export class Lists {
  readonly #member: Member;
  readonly #shares: MemoryShares;
  /** The reads of both queues, for reports. */
  readonly #counts = new Tally<Holder>();
  readonly #usual: Queue = { counts: new Tally(), waiting: new Map() };
  readonly #prompt: Queue = { counts: new Tally(), waiting: new Map() };

  constructor(member: Member, shares: MemoryShares) {
    this.#member = member;
    this.#shares = shares;
    shares.holders.track("lists", () => this.#counts.use());
  }

  /** Like `mayRead`, but a caller does not wait for memory that others have taken. */
  mayBegin(request: RangeRequest, caller: Caller): true | Promise<boolean> {
    const shares = this.#shares;
    const isSpared =
      request.rangeEnd.length > 0 &&
      shares.hasLargest &&
      shares.isSpared(shares.holders.of(caller));
    return (isSpared && shares.memory.admits(SMALL_BYTES)) || mayRead(request, shares.memory);
  }

  /**
   * The result of a read; a promise if it has to pause. That resolves to "tooManyRequests" if
   * memory is scarce, or if the call has ended, which a refusal of the largest holder does.
   */
  run<T>(call: ListCall, read: Read<T>): T | Promise<T | "tooManyRequests"> {
    const slices = read.begin();
    const step = slices.next();
    if (step.done === true) return this.#endShort(call, read, step.value);
    return this.#runRest(call, read, slices, step);
  }

  /** Counts the result of a short read, and returns it. */
  #endShort<T>(call: ListCall, read: Read<T>, result: T): T {
    const bytes = read.bytesOf?.(result) ?? 0;
    if (bytes >= SMALL_BYTES) this.#shares.listed.add(this.#shares.holders.of(call.caller), bytes);
    return result;
  }

  async #runRest<T>(
    call: ListCall,
    read: Read<T>,
    slices: Slices<T>,
    first: SliceResult<T>,
  ): Promise<T | "tooManyRequests"> {
    const slicer = call.isPrompt === true ? this.#member.promptSlicer : this.#member.slicer;
    const step = await slicer.run(whileLoading(slices, first));
    if (step.done === true) return this.#endShort(call, read, step.value);
    const { memory = this.#shares.memory } = read;
    const holder = this.#shares.holders.of(call.caller);
    const gauge: Gauge = {
      admits: (bytes) => this.#maySlice(holder, call, bytes) && memory.admits(bytes, true),
    };
    const queue = call.isPrompt === true ? this.#prompt : this.#usual;
    const mayRun = !queue.waiting.has(holder) && this.#hasSlot(queue, holder);
    this.#counts.add(holder, 1);
    queue.counts.add(holder, 1);
    try {
      if (mayRun) return await slicer.resume(shedding(slices, gauge, call), step);
      // The read starts over later, so that it holds no memory while it waits.
      slices.return(undefined as T);
      await new Promise<void>((wake) => this.#wait(queue, holder, { call, wake }));
      return await slicer.run(shedding(read.begin(), gauge, call));
    } finally {
      this.#counts.add(holder, -1);
      queue.counts.add(holder, -1);
      this.#wake(queue, holder);
    }
  }

  #hasSlot(queue: Queue, holder: Holder): boolean {
    const running = queue.counts.of(holder) - (queue.waiting.get(holder)?.waiters.length ?? 0);
    if (running === 0 || !this.#shares.holders.limits(holder)) return true;
    return running < RUNNING_MAX && !this.#isLargestAt("short", holder);
  }

  #wait(queue: Queue, holder: Holder, waiter: Waiter): void {
    const waiting = queue.waiting.get(holder) ?? { waiters: [], unswept: 0 };
    // Nothing else bounds the calls that a client has cancelled.
    if (++waiting.unswept >= waiting.waiters.length * UNSWEPT_PART) {
      waiting.unswept = 0;
      for (const earlier of waiting.waiters.splice(0)) {
        if (earlier.call.isOpen) waiting.waiters.push(earlier);
        else earlier.wake();
      }
    }
    queue.waiting.set(holder, waiting);
    waiting.waiters.push(waiter);
    // While memory is plentiful, a read that waits for its turn is no sign of trouble.
    if (this.#isLargestAt("short", holder)) this.#shares.holders.noteRefusal("lists", holder);
  }

  #wake(queue: Queue, holder: Holder): void {
    const waiting = queue.waiting.get(holder)?.waiters ?? [];
    while (waiting.length > 0 && (!waiting[0]!.call.isOpen || this.#hasSlot(queue, holder))) {
      waiting.shift()!.wake();
    }
    if (waiting.length === 0) queue.waiting.delete(holder);
  }

  /** Counts a slice. It ends the call of the largest user before the requests of others fail. */
  #maySlice(holder: Holder, call: ListCall, bytes: number): boolean {
    const { holders, listed } = this.#shares;
    listed.add(holder, bytes);
    if (!holders.limits(holder) || !this.#isLargestAt("scarce", holder)) return true;
    const detail = "reads the most at this member, whose memory is short; read in pages, or later";
    call.fail(holders.refuse("lists", holder, detail));
    return false;
  }

  #isLargestAt(level: MemoryLevel, holder: Holder): boolean {
    return this.#shares.isLargest(holder, "listed") && this.#shares.memory.hasReached(level);
  }
}

/** Continues a read as long as it pauses only for a few missing pages. Returns its next step. */
function* whileLoading<T>(slices: Slices<T>, first: SliceResult<T>): Slices<SliceResult<T>> {
  let step = first;
  for (let loads = 0; !step.done && step.value !== undefined && loads < SHORT_LOADS_MAX; loads++) {
    yield step.value;
    step = slices.next();
  }
  return step;
}

import type { Message } from "../../../wire/proto/index.ts";

/**
 * How much may wait for a pass of the loop. Further messages are dropped, and raft sends them
 * again.
 */
const WAITING_MAX = 10_000;
const WAITING_BYTES_MAX = 64 * 1024 * 1024;

/** How much one pass takes. More would block the event loop for long. */
const PASS_MESSAGES_MAX = 1000;
const PASS_BYTES_MAX = 2 * 1024 * 1024;

/** Messages of other members that wait for the next pass of the raft loop. */
export class ReceivedMessages {
  #waiting: Message[] = [];
  #bytes = 0;

  get isEmpty(): boolean {
    return this.#waiting.length === 0;
  }

  /** Returns false if the queue has no space for the message. */
  add(m: Message): boolean {
    const bytes = sizeOf(m);
    const isFull =
      this.#waiting.length >= WAITING_MAX ||
      (this.#waiting.length > 0 && this.#bytes + bytes > WAITING_BYTES_MAX);
    if (isFull) return false;
    this.#waiting.push(m);
    this.#bytes += bytes;
    return true;
  }

  /** Removes the oldest messages: as many as a pass takes, and at least one. */
  take(): readonly Message[] {
    let count = 0;
    let bytes = 0;
    for (const m of this.#waiting) {
      const size = sizeOf(m);
      if (count > 0 && (count >= PASS_MESSAGES_MAX || bytes + size > PASS_BYTES_MAX)) break;
      bytes += size;
      count++;
    }
    this.#bytes -= bytes;
    if (count < this.#waiting.length) return this.#waiting.splice(0, count);
    const all = this.#waiting;
    this.#waiting = [];
    return all;
  }
}

/** An estimate of the memory that a message needs. */
export function sizeOf({ entries, context }: Message): number {
  let bytes = 64 + context.length;
  for (const { data } of entries) bytes += 32 + data.length;
  return bytes;
}

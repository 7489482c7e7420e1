import { allocBytes, EMPTY_BYTES } from "../../common/base/index.ts";
import { committedIndex, type Voters } from "./quorum.ts";
import type { Message } from "./types.ts";

interface PendingRead {
  readonly request: Message;
  /** The commit index at the time of the request. The reader must have applied it. */
  readonly index: number;
}

const POSITION_BYTES = 8;

/**
 * Reads that wait until a quorum has confirmed that this member is still the leader (thesis §6.4).
 *
 * Reads are numbered in order of arrival. Each heartbeat has the number of the latest read, and its
 * answer acknowledges all reads up to there. So reads are confirmed in the same way as log entries
 * are committed, and with the same function.
 *
 * The queue has no limit. It is deleted when the leadership ends, which happens if no quorum
 * answers, and each member sends one read at a time for all its clients.
 */
export class ReadQueue {
  readonly #acks = new Map<bigint, number>();
  #waiting: PendingRead[] = [];
  /** The number of confirmed reads. The first one that waits has the next number. */
  #confirmed = 0;

  add(request: Message, index: number): void {
    this.#waiting.push({ request, index });
  }

  /**
   * The context of a heartbeat: the number of the latest read, 8 bytes in little endian. Empty if
   * no read waits.
   */
  heartbeatContext(): Uint8Array {
    if (this.#waiting.length === 0) return EMPTY_BYTES;
    const position = this.#confirmed + this.#waiting.length;
    const bytes = allocBytes(POSITION_BYTES);
    const view = new DataView(bytes.buffer, bytes.byteOffset, POSITION_BYTES);
    view.setUint32(0, position >>> 0, true);
    view.setUint32(4, Math.floor(position / 0x1_0000_0000), true);
    return bytes;
  }

  /** Handles the answer to a heartbeat. A context that was never sent is ignored. */
  acknowledge(from: bigint, context: Uint8Array): void {
    if (context.length < POSITION_BYTES) return;
    const view = new DataView(context.buffer, context.byteOffset, POSITION_BYTES);
    const position = view.getUint32(0, true) + view.getUint32(4, true) * 0x1_0000_0000;
    if (position > this.#confirmed + this.#waiting.length) return;
    this.#acks.set(from, Math.max(position, this.#acks.get(from) ?? 0));
  }

  /** Takes the reads that a quorum has confirmed since the last call. */
  takeConfirmed(voters: Voters): PendingRead[] {
    const confirmed = committedIndex(voters, (id) => this.#acks.get(id));
    if (confirmed <= this.#confirmed) return [];
    const taken = this.#waiting.splice(0, confirmed - this.#confirmed);
    this.#confirmed = confirmed;
    return taken;
  }
}

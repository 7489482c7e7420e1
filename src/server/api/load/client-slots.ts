import type { ServerCall } from "../../../wire/grpc/index.ts";
import { whileOpen } from "../streams.ts";

/** Snapshots and streamed ranges that one client may receive at a time. */
const SLOTS_PER_CLIENT = 8;

interface Client {
  taken: number;
  /**
   * Calls that wait for a slot, in order. Each function starts a call in a slot that became free.
   */
  readonly waiting: Set<() => void>;
}

/**
 * Limits long streams, which hold memory or open files until they end. A client's streams wait for
 * other streams of the same client only.
 */
export class ClientSlots {
  readonly #clients = new Map<string, Client>();

  /** Runs `work` when the client has a free slot, unless the call has ended by then. */
  async serve(call: ServerCall, work: () => Promise<void>): Promise<void> {
    const { address } = call.caller;
    const client = this.#clients.get(address) ?? { taken: 0, waiting: new Set() };
    this.#clients.set(address, client);
    if (client.taken < SLOTS_PER_CLIENT) client.taken++;
    else {
      const { promise, resolve: start } = Promise.withResolvers<void>();
      client.waiting.add(start);
      await whileOpen(call, promise);
      // A call that is still in the queue has ended without a slot.
      if (client.waiting.delete(start)) return;
    }
    try {
      if (call.isOpen) await work();
    } finally {
      const [next] = client.waiting;
      if (next !== undefined) {
        client.waiting.delete(next);
        next();
      } else if (--client.taken === 0) this.#clients.delete(address);
    }
  }
}

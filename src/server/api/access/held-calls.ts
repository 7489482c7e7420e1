import { copyBytes } from "../../../common/base/index.ts";
import type { ServerCall } from "../../../wire/grpc/index.ts";
import { type Failure, fail } from "../../../wire/proto/index.ts";

/**
 * Bytes of the messages of all held calls. A call whose message does not fit gets "too many
 * requests".
 */
export const HELD_BYTES_MAX = 32 * 1024 * 1024;

/** Memory that a kept message needs beside its bytes. */
const MESSAGE_BYTES = 128;

/** The most held messages of a call that are passed on in one turn of the event loop. */
const MESSAGES_PER_TURN = 200;

/** Keeps the messages of calls while the server finds out which user the caller is. */
export class HeldCalls {
  readonly #nextTurn: () => Promise<void>;
  #bytes = 0;

  constructor(nextTurn: () => Promise<void>) {
    this.#nextTurn = nextTurn;
  }

  /**
   * Calls `serve`, which sets the callbacks of the call, after `prepared` has resolved; then passes
   * on the messages that have arrived meanwhile. Ends the call if `prepared` resolves to a failure.
   */
  async hold(
    call: ServerCall,
    prepared: Promise<Failure | undefined>,
    serve: () => void,
  ): Promise<void> {
    const messages: Uint8Array[] = [];
    let isHalfClosed = false;
    const holding: Callbacks = {
      onMessage: (message) => this.#keep(call, message, messages),
      onHalfClose: () => (isHalfClosed = true),
    };
    const paused = async <T>(waiting: Promise<T>): Promise<T> => {
      const { onMessage, onHalfClose } = call;
      Object.assign(call, holding);
      const result = await waiting;
      Object.assign(call, { onMessage, onHalfClose });
      return result;
    };
    call.deferLargeMessages?.();
    const failure = await paused(prepared);
    if (failure !== undefined) call.end(failure);
    if (call.isOpen) serve();
    call.admitLargeMessages?.();
    for (const [i, message] of messages.entries()) {
      if ((i + 1) % MESSAGES_PER_TURN === 0) await paused(this.#nextTurn());
      if (call.isOpen) call.onMessage(message, call);
    }
    if (isHalfClosed && call.isOpen) call.onHalfClose(call);
    for (const { length } of messages) this.#bytes -= MESSAGE_BYTES + length;
  }

  #keep(call: ServerCall, message: Uint8Array, messages: Uint8Array[]): void {
    const bytes = MESSAGE_BYTES + message.length;
    if (this.#bytes + bytes > HELD_BYTES_MAX) return call.end(fail("tooManyRequests"));
    this.#bytes += bytes;
    messages.push(copyBytes(message));
  }
}

type Callbacks = Pick<ServerCall, "onMessage" | "onHalfClose">;

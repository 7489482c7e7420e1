import { FlowWindows } from "./flow.ts";
import type { EncodedField } from "./hpack/hpack.ts";
import { SendQueue } from "./send-queue.ts";

/**
 * One stream of a connection. It is open from its first HEADERS until both sides have ended it or
 * one side has reset it. `Owner` is what the handler keeps with the stream.
 */
export class Stream<Owner> {
  readonly id: number;
  readonly windows: FlowWindows;
  owner: Owner | undefined = undefined;
  /** The peer's header list was received. The next one is its trailers. */
  headReceived = false;
  /** This side has sent its header list. */
  headSent = false;
  /** The peer has sent END_STREAM. */
  remoteEnded = false;
  /** This side has ended its half. END_STREAM may still be queued. */
  localEnded = false;
  /** The stream is over for both sides. */
  closed = false;
  /** Body bytes that the peer has declared and not sent yet, or -1. */
  bodyBytesLeft = -1;
  /** Body bytes that wait for flow control or for space in the output. Created at first need. */
  queue: SendQueue | undefined = undefined;
  /** Trailers to send after the queued bytes. */
  trailers: readonly EncodedField[] | undefined = undefined;
  /** The consumer cannot keep up, so the peer is granted no more bytes. */
  paused = false;

  constructor(id: number, windows: FlowWindows) {
    this.id = id;
    this.windows = windows;
  }

  get queuedBytes(): number {
    return this.queue === undefined ? 0 : this.queue.bytes;
  }

  ensureQueue(): SendQueue {
    this.queue ??= new SendQueue();
    return this.queue;
  }
}

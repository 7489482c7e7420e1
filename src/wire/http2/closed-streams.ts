import { CLOSED_STREAMS_REMEMBERED } from "./limits.ts";

/**
 * Remembers how the latest streams ended. If this side has reset a stream, the peer may still have
 * sent frames for it, which are ignored. Frames for a stream that the peer has ended are an error.
 */
export class ClosedStreams {
  /** Stream ids. Those that this side has reset are negative. */
  readonly #ids: number[] = [];
  #next = 0;

  add(id: number, how: { resetByUs: boolean }): void {
    this.#ids[this.#next] = how.resetByUs ? -id : id;
    this.#next = (this.#next + 1) % CLOSED_STREAMS_REMEMBERED;
  }

  wasResetByUs(id: number): boolean {
    return this.#ids.includes(-id);
  }

  /**
   * Whether the peer has ended the stream, with END_STREAM or a reset. False if that was too long
   * ago.
   */
  wasEndedByPeer(id: number): boolean {
    return this.#ids.includes(id);
  }
}

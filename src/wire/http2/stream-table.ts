import { IdMap } from "../../common/base/index.ts";
import { ClosedStreams } from "./closed-streams.ts";
import { FlowWindows } from "./flow.ts";
import { STREAM_WINDOW_BYTES } from "./limits.ts";
import { Stream } from "./stream.ts";

export type Role = "client" | "server";

/** The open streams of a connection, and what is known of closed ones. */
export class StreamTable<Owner> {
  readonly #role: Role;
  readonly #open = new IdMap<Stream<Owner>>();
  readonly closed = new ClosedStreams();
  /** The highest stream id so far. Only clients open streams. */
  lastId = -1;
  /** Streams above this id are not served, as GOAWAY has announced. */
  #lastServedId = Number.POSITIVE_INFINITY;

  constructor(role: Role) {
    this.#role = role;
  }

  get size(): number {
    return this.#open.size;
  }

  get(id: number): Stream<Owner> | undefined {
    return this.#open.get(id);
  }

  /** The highest stream that the peer has opened, or 0. Servers open none. */
  get lastPeerId(): number {
    return this.#role === "server" ? Math.max(this.lastId, 0) : 0;
  }

  /** A copy of the list of open streams, which may change while the caller uses the copy. */
  snapshot(): Stream<Owner>[] {
    return this.#open.values();
  }

  /** Opens the stream `id`. `sendBytes` is what the peer permits to be sent. */
  add(id: number, sendBytes: number): Stream<Owner> {
    const windows = new FlowWindows({ sendBytes, receiveBytes: STREAM_WINDOW_BYTES });
    const stream = new Stream<Owner>(id, windows);
    this.#open.add(id, stream);
    return stream;
  }

  remove(stream: Stream<Owner>, how: { resetByUs: boolean }): void {
    stream.closed = true;
    this.#open.delete(stream.id);
    this.closed.add(stream.id, how);
  }

  /** Whether the stream was never used (§5.1.1). Servers open none, because push is disabled. */
  isIdle(id: number): boolean {
    return id % 2 === 0 || id > this.lastId;
  }

  /**
   * Marks the streams that the client opens from now on as not served: their frames are ignored.
   */
  serveNoMore(): void {
    this.#lastServedId = this.lastId;
  }

  isServed(id: number): boolean {
    return id <= this.#lastServedId;
  }

  /** Whether frames for a closed stream are late ones, which are ignored. */
  isLeftOver(id: number): boolean {
    return this.#role === "client" || !this.isServed(id) || this.closed.wasResetByUs(id);
  }
}

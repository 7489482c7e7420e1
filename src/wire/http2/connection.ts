import { assert } from "../../common/base/index.ts";
import { ControlFrames } from "./control-frames.ts";
import { Floods } from "./floods.ts";
import { FlowWindows, INITIAL_WINDOW_BYTES } from "./flow.ts";
import { FrameHandler } from "./frame-handler.ts";
import { ConnectionError, ErrorCode, PREFACE, Setting } from "./frames.ts";
import type { CloseReason, ConnectionHandler, ConnectionOptions } from "./handler.ts";
import type { EncodedField } from "./hpack/hpack.ts";
import { GracefulShutdown } from "./graceful-shutdown.ts";
import { Keepalive, PingLimiter, StallWatch } from "./keepalive.ts";
import {
  CONNECTION_WINDOW_BYTES,
  HEADER_LIST_BYTES,
  OUTPUT_BYTES_MAX,
  STREAM_REFILL_BYTES,
  STREAM_WINDOW_BYTES,
} from "./limits.ts";
import { OutputBuffer } from "./output.ts";
import { type Message, type Ownership, Sender } from "./sender.ts";
import type { Stream } from "./stream.ts";
import { type Role, StreamTable } from "./stream-table.ts";
import { StreamWindows } from "./stream-windows.ts";

const KEEPALIVE_PING = new Uint8Array(8);

const STREAM_ID_MAX = 0x7fff_ffff;

const NOT_ACKED = { code: ErrorCode.noError, text: "keepalive ping not acked", byPeer: false };
const WINDOWS = { sendBytes: INITIAL_WINDOW_BYTES, receiveBytes: CONNECTION_WINDOW_BYTES };

/**
 * One end of an HTTP/2 connection (RFC 9113) as a state machine over bytes. `receive` takes what
 * the socket received and calls the handler. Output is kept until `takeOutput`. Time is an
 * argument. All buffers are limited, see limits.ts.
 */
export class Connection<Owner> {
  readonly #role: Role;
  readonly #handler: ConnectionHandler<Owner>;
  readonly #out: OutputBuffer;
  readonly #control: ControlFrames;
  readonly #frames: FrameHandler<Owner>;
  readonly #sender: Sender<Owner>;
  readonly floods = new Floods();
  readonly #keepalive: Keepalive;
  readonly #stall = new StallWatch();
  readonly #pings: PingLimiter | undefined;
  readonly #streams: StreamTable<Owner>;
  readonly streamWindows: StreamWindows<Owner>;
  /** The time that was given to the latest `receive` or `tick`. */
  nowMs: number;
  readonly #shutdown: GracefulShutdown;
  /** Set when no new stream can be opened, because the peer is shutting down. */
  goingAway: CloseReason | undefined = undefined;
  /** Set when the connection is over. Send the rest of the output, then close the socket. */
  closeReason: CloseReason | undefined = undefined;
  #flushAsked = false;

  constructor(options: ConnectionOptions<Owner>) {
    const { role, handler, nowMs, pingPolicy, streamsMax = Number.POSITIVE_INFINITY } = options;
    this.#role = role;
    this.#handler = handler;
    this.#out = new OutputBuffer(options.pool);
    this.#control = new ControlFrames(this.#out);
    this.#shutdown = new GracefulShutdown(this.#control);
    this.#streams = new StreamTable(role);
    this.streamWindows = new StreamWindows(this.#streams, this.#control, {
      refillBytes: STREAM_REFILL_BYTES[role],
      flushSoon: () => this.#flushSoon(),
    });
    this.nowMs = nowMs;
    this.#keepalive = new Keepalive(options.keepalive, nowMs);
    this.#pings = pingPolicy && new PingLimiter(pingPolicy);
    const windows = new FlowWindows(WINDOWS);
    this.#sender = new Sender(this.#out, windows, { handler, events: this }, role);
    this.#frames = new FrameHandler({
      role,
      handler,
      streams: this.#streams,
      streamsMax,
      windows,
      streamWindows: this.streamWindows,
      connection: this,
      sender: this.#sender,
      control: this.#control,
      shutdown: this.#shutdown,
      pings: this.#pings,
    });
    greet(this.#out, this.#control, { role, streamsMax });
  }

  // --- State -------------------------------------------------------------------------------------

  get isOpen(): boolean {
    return this.closeReason === undefined;
  }

  /** Whether the peer's first SETTINGS frame was received. */
  get isSettled(): boolean {
    return this.#frames.isSettled;
  }

  get openStreams(): number {
    return this.#streams.size;
  }

  /** Bytes that wait in the streams' queues until the peer reads. */
  get queuedBytes(): number {
    return this.#sender.queuedBytes;
  }

  /** For servers: whether the peer has read enough answers that another may be made for it. */
  get hasCapacityForAnswer(): boolean {
    return this.#sender.hasCapacityForAnswer;
  }

  /** For clients: whether `open` may be called now. */
  get canOpen(): boolean {
    return (
      this.isOpen &&
      this.goingAway === undefined &&
      this.#streams.size < this.#frames.peerStreamsMax &&
      this.#streams.lastId + 2 <= STREAM_ID_MAX
    );
  }

  // --- In ----------------------------------------------------------------------------------------

  /** Returns the bytes used: no frame begins after `bytesSoft`. Bad input closes, never throws. */
  receive(bytes: Uint8Array, nowMs: number, bytesSoft?: number): number {
    if (this.closeReason !== undefined) return bytes.length;
    this.nowMs = nowMs;
    this.#keepalive.heard(nowMs);
    try {
      return this.#frames.receive(bytes, bytesSoft);
    } catch (error) {
      if (!(error instanceof ConnectionError)) throw error;
      this.close(error.code, error.message);
      return bytes.length;
    } finally {
      this.#flushSoon();
    }
  }

  /** Checks keepalive, stalled output and a graceful shutdown. Call this about once a second. */
  tick(nowMs: number): void {
    if (this.closeReason !== undefined) return;
    this.nowMs = nowMs;
    this.streamWindows.tick();
    this.#control.bandwidthPing.answerIfDue(nowMs);
    const verdict = this.#keepalive.check(nowMs, this.#streams.size);
    if (verdict === "ping") this.#control.ping(KEEPALIVE_PING, 0);
    if (verdict === "dead") this.#finish(NOT_ACKED);
    if (this.#stall.isOver(nowMs, this.queuedBytes)) {
      this.close(ErrorCode.enhanceYourCalm, "output is not read");
    }
    if (this.#shutdown.isLate(nowMs)) this.nameLastStream();
    this.#flushSoon();
  }

  /** Sends empty settings, which a live peer must acknowledge (§6.5.3). Does not wait for that. */
  probe(): void {
    if (this.isOpen) this.#control.settings([]);
    this.#flushSoon();
  }

  /** Call this when the socket has closed. The handler's `reset` is called for each open stream. */
  abort(text: string): void {
    this.#finish({ code: ErrorCode.noError, text, byPeer: true });
  }

  // --- Out ---------------------------------------------------------------------------------------

  get hasOutput(): boolean {
    return this.#out.length > 0 || this.#sender.canPump;
  }

  /** Whether all output is answers to pings, which can wait for other output. */
  get canWait(): boolean {
    return this.#out.length === this.#control.pongBytes && !this.#sender.canPump;
  }

  /** Takes all output that can be sent now. It may be empty. */
  takeOutput(): Uint8Array {
    this.#sender.pump();
    if (this.isOpen) this.#control.bandwidthPing.answerIfDue(this.nowMs);
    this.#flushAsked = false;
    this.#control.pongBytes = 0;
    return this.#out.take();
  }

  /** The socket has sent what `takeOutput` returned last, so the buffer can be reused. */
  reuseOutput(): void {
    this.#out.reuse();
  }

  /** For clients: opens a stream and sends its header list. Call this only if `canOpen`. */
  open(fields: readonly EncodedField[], last: boolean): Stream<Owner> {
    assert(this.#role === "client" && this.canOpen, "stream opened out of turn");
    this.#streams.lastId += 2;
    const stream = this.#streams.add(this.#streams.lastId, this.#sender.initialWindowBytes);
    this.sendHead(stream, fields, last);
    return stream;
  }

  sendHead(stream: Stream<Owner>, fields: readonly EncodedField[], last: boolean): void {
    if (stream.localEnded || stream.closed) return;
    stream.localEnded = last;
    stream.headSent = true;
    this.#sender.headers(stream, fields, last);
    this.#pings?.entitle();
    this.#flushSoon();
  }

  sendTrailers(stream: Stream<Owner>, fields: readonly EncodedField[]): void {
    if (stream.localEnded || stream.closed) return;
    stream.localEnded = true;
    this.#sender.trailers(stream, fields);
    this.#pings?.entitle();
    this.#flushSoon();
  }

  /**
   * Sends `head` and `body` as one message, which begins in a new frame. They are separate so that
   * the caller need not join them. Bytes that flow control does not permit yet are queued: as a
   * copy, or as `body` itself unless `ownership` is "copy".
   */
  sendData(
    stream: Stream<Owner>,
    head: Uint8Array,
    body: Message,
    ownership: Ownership = "copy",
  ): void {
    if (stream.localEnded || stream.closed) return;
    this.#sender.data(stream, head, body, ownership);
    this.#flushSoon();
  }

  /** Sends the last part of the body, which may be empty, and no trailers. */
  sendLastData(
    stream: Stream<Owner>,
    head: Uint8Array,
    body: Uint8Array,
    ownership: Ownership = "copy",
  ): void {
    if (stream.localEnded || stream.closed) return;
    stream.localEnded = true;
    this.#sender.lastData(stream, head, body, ownership);
    this.#flushSoon();
  }

  /** Whether the stream has capacity. If not, wait for `writable`. */
  canSend(stream: Stream<Owner>): boolean {
    return !stream.closed && !this.#sender.isFull(stream);
  }

  /** Resets a stream. The handler is not called. */
  reset(stream: Stream<Owner>, code: number): void {
    if (stream.closed) return;
    this.#control.rstStream(stream.id, code);
    this.#remove(stream, { resetByUs: true });
    this.#flushSoon();
  }

  /** For servers: sends GOAWAY, takes new streams until the peer knows, and closes once idle. */
  drain(): void {
    if (!this.isOpen) return;
    this.#shutdown.begin(this.nowMs);
    this.#flushSoon();
  }

  /** Sends GOAWAY with the reason, and closes the connection. */
  close(code: number, text: string): void {
    if (this.closeReason !== undefined) return;
    this.#control.goaway(this.#streams.lastPeerId, code, text);
    this.#finish({ code, text, byPeer: false });
    this.#flushSoon();
  }

  // --- For the frame handler, the receiver and the sender ----------------------------------------

  /** Called by the sender when END_STREAM is in the output. */
  sentEnd(stream: Stream<Owner>): void {
    if (stream.remoteEnded) this.#remove(stream, { resetByUs: false });
    // The answer is complete, so the rest of the request is not needed (§8.1).
    else if (this.#role === "server") this.reset(stream, ErrorCode.noError);
  }

  peerEnded(stream: Stream<Owner>): void {
    if (stream.closed) return;
    if (stream.localEnded && stream.queuedBytes === 0) this.#remove(stream, { resetByUs: false });
    else if (this.#role === "client") this.reset(stream, ErrorCode.noError);
  }

  peerReset(stream: Stream<Owner>, code: number): void {
    this.#remove(stream, { resetByUs: false });
    this.#handler.reset(stream, code, "peer");
  }

  /** The peer has sent GOAWAY. It does not serve streams above `lastId`. */
  peerGoesAway(reason: CloseReason, lastId: number): void {
    this.goingAway = reason;
    if (this.#role === "client") {
      for (const stream of this.#streams.snapshot()) {
        if (stream.id > lastId) this.#dropStream(stream, ErrorCode.refusedStream);
      }
    }
    this.#handler.peerChanged();
    this.#closeWhenDone();
  }

  sentData(bytes: number): void {
    this.#stall.sent(bytes);
    this.#control.bandwidthPing.sentData(bytes);
    this.floods.sentData();
    this.#pings?.entitle();
  }

  /** Resets a stream on which the peer has broken a rule. */
  fault(stream: Stream<Owner>, code: number): void {
    this.refuse(stream.id, code);
    this.#remove(stream, { resetByUs: true });
    this.#handler.reset(stream, code, "us");
  }

  /** Sends RST_STREAM after an error of the peer, and counts it against the limit of resets. */
  refuse(id: number, code: number): void {
    this.floods.resets.count(this.nowMs);
    if (this.#streams.get(id) === undefined) this.#streams.closed.add(id, { resetByUs: true });
    this.#control.rstStream(id, code);
  }

  // --- Ends --------------------------------------------------------------------------------------

  #remove(stream: Stream<Owner>, how: { resetByUs: boolean }): void {
    this.#streams.remove(stream, how);
    this.#sender.forget(stream);
    this.#closeWhenDone();
  }

  /** Sends the final GOAWAY, once the peer has answered the shutdown's ping or is late with it. */
  nameLastStream(): void {
    this.#streams.serveNoMore();
    this.#shutdown.end(this.#streams.lastPeerId);
    this.#closeWhenDone();
  }

  #closeWhenDone(): void {
    if (this.#streams.size > 0 || this.closeReason !== undefined) return;
    if (this.#shutdown.isFinal) {
      this.#finish({ code: ErrorCode.noError, text: "drained", byPeer: false });
    } else if (this.goingAway !== undefined) this.#finish(this.goingAway);
  }

  #finish(reason: CloseReason): void {
    if (this.closeReason !== undefined) return;
    this.closeReason = reason;
    for (const stream of this.#streams.snapshot()) this.#dropStream(stream, reason.code);
    // An earlier flush may have found the socket full, and the peer may never read again.
    this.#handler.wantsFlush();
  }

  #dropStream(stream: Stream<Owner>, code: number): void {
    this.#streams.remove(stream, { resetByUs: true });
    this.#sender.forget(stream);
    this.#handler.reset(stream, code, "connection");
  }

  // --- Writing -----------------------------------------------------------------------------------

  #flushSoon(): void {
    const isOverfull = this.#out.length > OUTPUT_BYTES_MAX;
    if (isOverfull && this.isOpen) this.close(ErrorCode.enhanceYourCalm, "output is not read");
    if (this.#out.length > 0) this.#askFlush();
  }

  #askFlush(): void {
    if (this.#flushAsked) return;
    // Answers to pings need no flush yet, so the next output must call `wantsFlush` again.
    this.#flushAsked = !this.canWait;
    this.#handler.wantsFlush();
  }
}

/** Writes the first frames of a connection. */
function greet(
  out: OutputBuffer,
  control: ControlFrames,
  { role, streamsMax }: { readonly role: Role; readonly streamsMax: number },
): void {
  const settings: [number, number][] = [
    [Setting.initialWindowSize, STREAM_WINDOW_BYTES],
    [Setting.maxHeaderListSize, HEADER_LIST_BYTES],
  ];
  if (role === "client") {
    settings.push([Setting.enablePush, 0]);
    out.append(PREFACE);
  }
  if (streamsMax < 0xffff_ffff) settings.push([Setting.maxConcurrentStreams, streamsMax]);
  control.settings(settings);
  control.grant(0, CONNECTION_WINDOW_BYTES - INITIAL_WINDOW_BYTES);
}

import { bytesToText } from "../../common/base/index.ts";
import type { Connection } from "./connection.ts";
import type { ControlFrames } from "./control-frames.ts";
import type { FlowWindows } from "./flow.ts";
import { FrameReader, type FrameSink } from "./frame-reader.ts";
import {
  ConnectionError,
  ErrorCode,
  Flag,
  FrameType,
  readUint32,
  requireLength,
  Setting,
  violation,
} from "./frames.ts";
import type { GracefulShutdown } from "./graceful-shutdown.ts";
import type { ConnectionHandler } from "./handler.ts";
import type { PingLimiter } from "./keepalive.ts";
import { Receiver } from "./receiver.ts";
import type { Sender } from "./sender.ts";
import { checkSetting } from "./settings.ts";
import type { Role, StreamTable } from "./stream-table.ts";
import type { StreamWindows } from "./stream-windows.ts";

/** The parts of a connection that its peer's frames change. */
export interface FrameHandlerParts<Owner> {
  readonly role: Role;
  readonly connection: Connection<Owner>;
  readonly handler: ConnectionHandler<Owner>;
  readonly streams: StreamTable<Owner>;
  readonly streamsMax: number;
  readonly windows: FlowWindows;
  readonly streamWindows: StreamWindows<Owner>;
  readonly sender: Sender<Owner>;
  readonly control: ControlFrames;
  readonly shutdown: GracefulShutdown;
  readonly pings: PingLimiter | undefined;
}

/**
 * Handles the frames that a peer sends. Header lists and bodies go to the receiver, and all other
 * frames are handled here.
 */
export class FrameHandler<Owner> implements FrameSink {
  readonly #parts: FrameHandlerParts<Owner>;
  readonly #connection: Connection<Owner>;
  readonly #receiver: Receiver<Owner>;
  readonly #reader: FrameReader;
  /** Whether the peer's first SETTINGS frame was received. */
  isSettled = false;
  /** The peer's SETTINGS_MAX_CONCURRENT_STREAMS. */
  peerStreamsMax = Number.POSITIVE_INFINITY;

  constructor(parts: FrameHandlerParts<Owner>) {
    this.#parts = parts;
    this.#connection = parts.connection;
    this.#receiver = new Receiver({ ...parts, events: parts.connection });
    this.#reader = new FrameReader(this, { expectPreface: parts.role === "server" });
  }

  /**
   * Processes bytes from the socket, and returns how many it has used. Throws ConnectionError if
   * the peer breaks a rule.
   */
  receive(bytes: Uint8Array, bytesSoft?: number): number {
    return this.#reader.feed(bytes, bytesSoft);
  }

  get isOpen(): boolean {
    return this.#connection.isOpen;
  }

  frame(
    type: number,
    flags: number,
    id: number,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): void {
    if (type === FrameType.continuation) {
      return this.#receiver.continuation(flags, id, bytes, start, end);
    }
    this.#receiver.requireWholeBlock();
    if (!this.isSettled) requireSettings(type, flags);
    switch (type) {
      case FrameType.data:
        return this.#receiver.data(flags, id, bytes, start, end);
      case FrameType.headers:
        return this.#receiver.headers(flags, id, bytes, start, end);
      case FrameType.priority:
        return this.#priority(id, bytes, start, end);
      case FrameType.rstStream:
        return this.#rstStream(id, bytes, start, end);
      case FrameType.settings:
        return this.#settings(flags, id, bytes, start, end);
      case FrameType.pushPromise:
        return violation("push is off");
      case FrameType.ping:
        return this.#ping(flags, id, bytes, start, end);
      case FrameType.goaway:
        return this.#goaway(id, bytes, start, end);
      case FrameType.windowUpdate:
        return this.#windowUpdate(id, bytes, start, end);
      default:
        return this.#connection.floods.unknown.count(this.#connection.nowMs);
    }
  }

  #priority(id: number, bytes: Uint8Array, start: number, end: number): void {
    if (id === 0) violation("PRIORITY on stream 0");
    this.#connection.floods.priorities.count(this.#connection.nowMs);
    if (end - start !== 5) return this.#streamError(id, ErrorCode.frameSizeError);
    const dependsOn = readUint32(bytes, start) & 0x7fff_ffff;
    if (dependsOn === id) this.#streamError(id, ErrorCode.protocolError);
  }

  #streamError(id: number, code: number): void {
    const stream = this.#parts.streams.get(id);
    if (stream !== undefined) this.#connection.fault(stream, code);
    else this.#connection.refuse(id, code);
  }

  #rstStream(id: number, bytes: Uint8Array, start: number, end: number): void {
    const { role, streams } = this.#parts;
    if (id === 0) violation("RST_STREAM on stream 0");
    requireLength(end - start, 4);
    if (streams.isIdle(id)) violation("RST_STREAM on an idle stream");
    const code = readUint32(bytes, start);
    const stream = streams.get(id);
    // Two kinds of reset are harmless: NO_ERROR for a request that is already answered, and the
    // reset of a streaming call such as a watch, which a client cannot end otherwise, if its answer
    // has begun and nothing is queued. All other resets discard work of the server, and count
    // against the flood limit.
    const harmless =
      stream === undefined
        ? code === ErrorCode.noError
        : stream.headSent && !stream.remoteEnded && stream.queuedBytes === 0;
    if (role === "server" && !harmless) {
      this.#connection.floods.cancels.count(this.#connection.nowMs);
    }
    if (stream !== undefined) this.#connection.peerReset(stream, code);
  }

  #settings(flags: number, streamId: number, bytes: Uint8Array, start: number, end: number): void {
    const { role, control, sender, handler } = this.#parts;
    if (streamId !== 0) violation("SETTINGS on a stream");
    if ((flags & Flag.ack) !== 0) return requireLength(end - start, 0);
    if ((end - start) % 6 !== 0) requireLength(end - start, 6);
    this.#connection.floods.settings.count(this.#connection.nowMs);
    for (let at = start; at < end; at += 6) {
      const id = readUint32(bytes, at) >>> 16;
      const value = readUint32(bytes, at + 2);
      checkSetting(id, value, role);
      this.#applySetting(id, value);
    }
    control.acknowledgeSettings(Flag.ack);
    this.isSettled = true;
    sender.pump();
    handler.peerChanged();
  }

  #applySetting(id: number, value: number): void {
    const { sender, streams } = this.#parts;
    if (id === Setting.headerTableSize) sender.limitHeaderTable(value);
    if (id === Setting.maxConcurrentStreams) this.peerStreamsMax = value;
    if (id === Setting.initialWindowSize) sender.resize(streams.snapshot(), value);
  }

  #ping(flags: number, id: number, bytes: Uint8Array, start: number, end: number): void {
    const { role, pings, shutdown, streams, streamWindows, control } = this.#parts;
    if (id !== 0) violation("PING on a stream");
    requireLength(end - start, 8);
    if ((flags & Flag.ack) !== 0) {
      if (shutdown.isAnswered(bytes, start)) this.#connection.nameLastStream();
      else streamWindows.pingAnswered(bytes.subarray(start, end));
      return;
    }
    if (pings?.permits(this.#connection.nowMs, streams.size) === false) {
      throw new ConnectionError(ErrorCode.enhanceYourCalm, "too_many_pings");
    }
    const payload = bytes.subarray(start, end);
    const isHeld = role === "server" && control.bandwidthPing.take(payload, this.#connection.nowMs);
    if (!isHeld) control.pong(payload);
  }

  #goaway(id: number, bytes: Uint8Array, start: number, end: number): void {
    if (id !== 0) violation("GOAWAY on a stream");
    if (end - start < 8) requireLength(end - start, 8);
    const lastId = readUint32(bytes, start) & 0x7fff_ffff;
    const code = readUint32(bytes, start + 4);
    const text = bytesToText(bytes.subarray(start + 8, end));
    this.#connection.peerGoesAway({ code, text, byPeer: true }, lastId);
  }

  #windowUpdate(id: number, bytes: Uint8Array, start: number, end: number): void {
    const { sender, streams } = this.#parts;
    requireLength(end - start, 4);
    this.#connection.floods.windowUpdates.count(this.#connection.nowMs);
    const increment = readUint32(bytes, start) & 0x7fff_ffff;
    if (id === 0) return sender.growConnection(increment);
    if (streams.isIdle(id)) violation("WINDOW_UPDATE on an idle stream");
    const stream = streams.get(id);
    if (stream === undefined) return;
    if (increment === 0) return this.#connection.fault(stream, ErrorCode.protocolError);
    if (!sender.grow(stream, increment)) {
      this.#connection.fault(stream, ErrorCode.flowControlError);
    }
  }
}

function requireSettings(type: number, flags: number): void {
  if (type !== FrameType.settings || (flags & Flag.ack) !== 0) {
    violation("first frame must be SETTINGS");
  }
}

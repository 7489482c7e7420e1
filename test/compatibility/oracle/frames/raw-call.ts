/** A gRPC call on a connection of its own, which notes the frames that a client library would hide. */
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { gzipSync } from "node:zlib";
import { WINDOW_BYTES_MAX } from "../../../../src/wire/http2/flow.ts";
import {
  errorName,
  Flag,
  FRAME_HEADER_BYTES,
  FRAME_PAYLOAD_BYTES,
  FrameType,
  PREFACE,
  readUint32,
  Setting,
} from "../../../../src/wire/http2/frames.ts";
import { HpackDecoder } from "../../../../src/wire/http2/hpack/hpack.ts";
import * as http2 from "../../../../src/wire/http2/testkit.ts";
import type { ClientTls } from "../../../lib/grpc.ts";

export interface Port {
  /** host:port. */
  readonly endpoint: string;
  readonly tls?: ClientTls;
}

export interface RawCallOptions {
  /** Header fields that are added to the usual ones, or replace them. */
  readonly fields?: Readonly<Record<string, string>>;
  /** The stream's window. It is granted again only when it is used up, and only during `read`. */
  readonly windowBytes?: number;
}

/** What the server has sent on the stream. The DATA frames of one message are one item. */
export type Item =
  | { readonly kind: "headers"; readonly flags: number; readonly fields: readonly string[] }
  | { readonly kind: "reset"; readonly code: string }
  | MessageItem;

interface MessageItem {
  readonly kind: "message";
  readonly isCompressed: boolean;
  /** The flags of all its frames together. */
  readonly flags: number;
  /** Whether the message begins in the frame in which the message before it ends. */
  readonly sharesFrame: boolean;
  /** Whether one of its frames ends although the message, the frame and the window have room. */
  readonly isSplitEarly: boolean;
}

const STREAM = 1;
const PREFIX_BYTES = 5;
const WIDE_BYTES = WINDOW_BYTES_MAX >>> 1;
const SILENCE_MS_MAX = 60_000;

export class RawCall {
  readonly items: Item[] = [];
  readonly #socket: Socket;
  readonly #decoder = new HpackDecoder({ listBytesMax: 65_536 });
  readonly #isGzipped: boolean;
  readonly #grantBytes: number;
  #windowBytes: number;
  #unread: Uint8Array = new Uint8Array(0);
  /** The message that is arriving. */
  #partial: Omit<MessageItem, "kind" | "isCompressed"> & { bytes: Uint8Array } = NOTHING;
  #hasEnded = false;
  #isPingAnswered = false;

  constructor({ endpoint, tls }: Port, path: string, options: RawCallOptions = {}) {
    const [host, port] = endpoint.split(":");
    const address = { host: host!, port: Number(port) };
    this.#socket = tls
      ? connectTls({ ...address, ...tls, ALPNProtocols: ["h2"] })
      : connect(address);
    this.#socket.setNoDelay();
    this.#isGzipped = options.fields?.["grpc-encoding"] === "gzip";
    this.#windowBytes = this.#grantBytes = options.windowBytes ?? WIDE_BYTES;
    const fields = {
      ":method": "POST",
      ":scheme": tls ? "https" : "http",
      ":path": path,
      ":authority": "localhost",
      "content-type": "application/grpc",
      te: "trailers",
      ...options.fields,
    };
    this.#write(
      PREFACE,
      http2.setting(Setting.initialWindowSize, this.#windowBytes),
      http2.windowUpdate(0, WIDE_BYTES),
      http2.headers(STREAM, Object.entries(fields)),
    );
  }

  /** Sends a request, which must fit into one frame. With `last` it ends the client's half. */
  send(message: Uint8Array, { last } = { last: false }): void {
    const body = this.#isGzipped ? gzipSync(message) : message;
    const prefix = http2.join(Uint8Array.of(Number(this.#isGzipped)), http2.uint32(body.length));
    this.#write(http2.data(STREAM, http2.join(prefix, body), last));
  }

  halfClose(): void {
    this.#write(http2.data(STREAM, new Uint8Array(0), true));
  }

  /** Reads until the stream has had `messages` in all, or has ended. */
  async read(messages = Infinity): Promise<void> {
    while (!this.#hasEnded && this.items.filter(isMessage).length < messages) {
      if (this.#windowBytes === 0) {
        this.#windowBytes = this.#grantBytes;
        this.#write(http2.windowUpdate(STREAM, this.#grantBytes));
      }
      this.#handle(await this.#nextFrame());
    }
  }

  /** Reads what the server sends before it answers a ping, such as a reset after the trailers. */
  async close(): Promise<Item[]> {
    this.#write(http2.ping());
    while (!this.#isPingAnswered) this.#handle(await this.#nextFrame());
    this.#socket.destroy();
    return this.items;
  }

  #write(...frames: Uint8Array[]): void {
    this.#socket.write(http2.join(...frames));
  }

  async #nextFrame(): Promise<http2.Frame> {
    const length = (): number => FRAME_HEADER_BYTES + (readUint32(this.#unread, 0) >>> 8);
    while (this.#unread.length < FRAME_HEADER_BYTES || this.#unread.length < length()) {
      const chunk = this.#socket.read() as Buffer | null;
      if (chunk !== null) this.#unread = http2.join(this.#unread, chunk);
      else await once(this.#socket, "readable", { signal: AbortSignal.timeout(SILENCE_MS_MAX) });
    }
    const [frame] = http2.parseFrames(this.#unread.subarray(0, length()));
    this.#unread = this.#unread.subarray(length());
    return frame!;
  }

  #handle({ type, flags, payload }: http2.Frame): void {
    if (type === FrameType.settings || type === FrameType.ping) {
      const answer = type === FrameType.ping ? payload : new Uint8Array(0);
      if ((flags & Flag.ack) === 0) this.#write(http2.frame(type, Flag.ack, 0, answer));
      else if (type === FrameType.ping) this.#isPingAnswered = true;
    } else if (type === FrameType.rstStream) {
      this.items.push({ kind: "reset", code: errorName(readUint32(payload, 0)) });
      this.#hasEnded = true;
    } else if (type === FrameType.headers) {
      const list = this.#decoder.decode(payload, 0, payload.length);
      const fields = list.fields.map(({ name, value }) => `${name}: ${value}`);
      this.items.push({ kind: "headers", flags, fields });
      this.#hasEnded ||= (flags & Flag.endStream) !== 0;
    } else if (type === FrameType.data) {
      this.#data(payload, flags);
      this.#hasEnded ||= (flags & Flag.endStream) !== 0;
    }
  }

  #data(payload: Uint8Array, flags: number): void {
    this.#windowBytes -= payload.length;
    const { bytes: begun, ...notes } = this.#partial;
    let bytes = http2.join(begun, payload);
    let { sharesFrame, isSplitEarly } = notes;
    flags |= notes.flags;
    while (bytes.length >= PREFIX_BYTES && bytes.length >= PREFIX_BYTES + readUint32(bytes, 1)) {
      const isCompressed = bytes[0] === 1;
      this.items.push({ kind: "message", isCompressed, flags, sharesFrame, isSplitEarly });
      bytes = bytes.subarray(PREFIX_BYTES + readUint32(bytes, 1));
      [sharesFrame, isSplitEarly] = [true, false];
    }
    isSplitEarly ||= payload.length < FRAME_PAYLOAD_BYTES && this.#windowBytes > 0;
    const isWhole = bytes.length === 0 && payload.length > 0;
    this.#partial = isWhole ? NOTHING : { bytes, flags, sharesFrame, isSplitEarly };
  }
}

const NOTHING = { bytes: new Uint8Array(0), flags: 0, sharesFrame: false, isSplitEarly: false };

const isMessage = ({ kind }: Item): boolean => kind === "message";

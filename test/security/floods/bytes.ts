/**
 * Requests as raw bytes. They are built in advance, because a flood must cost its sender little.
 */
import { encodeMessage, type Init, type Schema } from "../../../src/wire/proto/index.ts";
import { EncodedField, HpackEncoder } from "../../../src/wire/http2/hpack/hpack.ts";
import { BufferPool, OutputBuffer } from "../../../src/wire/http2/output.ts";
import { Flag, FrameType, PREFACE, Setting } from "../../../src/wire/http2/frames.ts";
import {
  data,
  frame,
  rst,
  setting,
  SETTINGS,
  windowUpdate,
} from "../../../src/wire/http2/testkit.ts";

const FRAME_BYTES_MAX = 16_384;
const WINDOW_BYTES_MAX = 2 ** 31 - 1;
const CANCEL = 8;

/** The flow-control windows that a client of HTTP/2 grants the server. */
export type Windows = "default" | "one byte" | "endless";

/** The beginning of a connection. */
function hello(windows: Windows): Uint8Array[] {
  if (windows === "default") return [PREFACE, SETTINGS];
  if (windows === "one byte") return [PREFACE, setting(Setting.initialWindowSize, 1)];
  const grant = windowUpdate(0, WINDOW_BYTES_MAX - 65_535);
  return [PREFACE, setting(Setting.initialWindowSize, WINDOW_BYTES_MAX), grant];
}

type Fields = readonly (readonly [string, string])[];

/** One request of HTTP/2. */
export interface Http2Request {
  readonly fields: Fields;
  /** What the client sends on the stream. Without `ends` the stream stays open. */
  readonly body?: Uint8Array;
  readonly ends?: boolean;
  /** The client gives the request up at once. */
  readonly isReset?: boolean;
}

/** All requests of a connection, each on a stream of its own. */
export function http2(requests: Iterable<Http2Request>, windows: Windows): Buffer {
  const encoder = new HpackEncoder();
  const known = new Map<string, EncodedField>();
  const field = ([name, value]: readonly [string, string]): EncodedField => {
    const key = `${name}: ${value}`;
    const encoded = known.get(key) ?? new EncodedField(name, value, { recurring: true });
    known.set(key, encoded);
    return encoded;
  };
  const parts = hello(windows);
  const out = new OutputBuffer(new BufferPool());
  let id = 1;
  for (const { fields, body, ends = true, isReset = false } of requests) {
    encoder.encode(out, fields.map(field));
    const last = ends && body === undefined ? Flag.endStream : 0;
    parts.push(...headerFrames(id, out.take().slice(), last));
    out.reuse();
    if (body !== undefined) parts.push(...dataFrames(id, body, ends));
    if (isReset) parts.push(rst(id, CANCEL));
    id += 2;
  }
  return Buffer.concat(parts);
}

export function headerFrames(id: number, block: Uint8Array, last: number): Uint8Array[] {
  const frames: Uint8Array[] = [];
  for (let at = 0; at < block.length; at += FRAME_BYTES_MAX) {
    const type = at === 0 ? FrameType.headers : FrameType.continuation;
    const end = at + FRAME_BYTES_MAX >= block.length ? Flag.endHeaders : 0;
    const flags = end | (at === 0 ? last : 0);
    frames.push(frame(type, flags, id, block.subarray(at, at + FRAME_BYTES_MAX)));
  }
  return frames;
}

function dataFrames(id: number, body: Uint8Array, ends: boolean): Uint8Array[] {
  const frames: Uint8Array[] = [];
  for (let at = 0; at < body.length; at += FRAME_BYTES_MAX) {
    const isLast = ends && at + FRAME_BYTES_MAX >= body.length;
    frames.push(data(id, body.subarray(at, at + FRAME_BYTES_MAX), isLast));
  }
  return frames;
}

/** A gRPC request with its messages back to back. */
export function grpc<T>(
  path: string,
  messages: readonly (readonly [Schema<T>, Init<T>])[],
  options: Pick<Http2Request, "ends" | "isReset"> = {},
): Http2Request {
  const fields: Fields = [
    [":method", "POST"],
    [":scheme", "http"],
    [":path", `/etcdserverpb.${path}`],
    [":authority", "localhost"],
    ["content-type", "application/grpc"],
    ["te", "trailers"],
  ];
  const body = messages.flatMap(([schema, message]) => {
    const bytes = encodeMessage(schema, message);
    const prefix = Buffer.alloc(5);
    prefix.writeUInt32BE(bytes.length, 1);
    return [prefix, bytes];
  });
  return { fields, body: Buffer.concat(body), ...options };
}

/** A plain request of HTTP/2. */
export function plain(path: string, more: Fields = []): Http2Request {
  const fields: Fields = [
    [":method", "GET"],
    [":scheme", "http"],
    [":path", path],
    [":authority", "localhost"],
    ...more,
  ];
  return { fields };
}

/** A request of HTTP/1.1. */
export function http1(path: string, body?: string, fields = ""): string {
  const head = `${body === undefined ? "GET" : "POST"} ${path} HTTP/1.1\r\nHost: localhost\r\n`;
  if (body === undefined) return `${head}${fields}\r\n`;
  return `${head}${fields}Content-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`;
}

/** The fields that ask for a WebSocket. */
export const UPGRADE =
  "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n" +
  "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n";

import { concatBytes, EMPTY_BYTES } from "../../common/base/index.ts";
import type { Message } from "../../wire/grpc/index.ts";
import {
  BYTES,
  decodeMessage,
  exactly,
  type FieldInfo,
  messageToJson,
  ProtoError,
  Reader,
  type Schema,
} from "../../wire/proto/index.ts";

/** Messages up to this size are converted at once, longer ones field by field. */
const WHOLE_BYTES = 16 * 1024;
/** Least length of a part, except the last one. */
const PART_CHARS = 32 * 1024;

/**
 * The JSON of an encoded message in parts, each not much longer than the longest field. So a long
 * answer needs neither a long turn nor a long string. The fields of long messages must be in
 * ascending order, as quord encodes them.
 */
export function jsonParts(schema: Schema<object>, message: Message): Generator<string, void> {
  return inParts(jsonPieces(exactly(schema), message));
}

/** Joins short texts into parts that are long enough to be worth a write. */
export function* inParts(pieces: Iterable<string>): Generator<string, void> {
  let text = "";
  for (const piece of pieces) {
    text += piece;
    if (text.length < PART_CHARS) continue;
    yield text;
    text = "";
  }
  yield text;
}

function* jsonPieces(schema: Schema<object>, message: Message): Generator<string, void> {
  if (message instanceof Uint8Array && message.length <= WHOLE_BYTES) {
    yield messageToJson(schema, decodeMessage(schema, message));
    return;
  }
  const parts = message instanceof Uint8Array ? [message] : message;
  let separator = "{";
  /** The repeated field whose list is open. */
  let open: FieldInfo | undefined;
  for (const { number, field, payload } of encodedFields(parts)) {
    const info = schema.byNumber.get(number);
    if (info === undefined) continue;
    if (open !== undefined && open !== info) {
      yield "]";
      open = undefined;
    }
    if (info.repeated) {
      yield open === info ? "," : `${separator}"${info.protoName}":[`;
      open = info;
      yield* itemPieces(schema, info, field, payload);
    } else {
      const pieces = fieldPieces(schema, info, field, payload);
      if (pieces === undefined) continue;
      yield separator;
      yield* pieces;
    }
    separator = ",";
  }
  if (open !== undefined) yield "]";
  yield separator === "{" ? "{}" : "}";
}

/** One item of a repeated field. */
function itemPieces(
  schema: Schema<object>,
  info: FieldInfo,
  field: Uint8Array,
  payload: Uint8Array,
): Iterable<string> {
  if (info.kind === "message") return jsonPieces(info.of!() as Schema<object>, payload);
  const text = messageToJson(schema, decodeMessage(schema, field));
  return [text.slice(`{"${info.protoName}":[`.length, -"]}".length)];
}

/** A field that is not repeated, with its name; undefined if JSON leaves the field out. */
function fieldPieces(
  schema: Schema<object>,
  info: FieldInfo,
  field: Uint8Array,
  payload: Uint8Array,
): Iterable<string> | undefined {
  if (info.kind === "message" && payload.length > WHOLE_BYTES) {
    return namedPieces(info, payload);
  }
  const text = messageToJson(schema, decodeMessage(schema, field));
  return text === "{}" ? undefined : [text.slice(1, -1)];
}

function* namedPieces(info: FieldInfo, payload: Uint8Array): Generator<string, void> {
  yield `"${info.protoName}":`;
  yield* jsonPieces(info.of!() as Schema<object>, payload);
}

export interface EncodedField {
  readonly number: number;
  /** The field with its tag. */
  readonly field: Uint8Array;
  /** The field without tag and length. Empty for numbers. */
  readonly payload: Uint8Array;
}

/** The fields of a message in parts; a field may lie across parts. Throws `ProtoError`. */
export function* encodedFields(parts: readonly Uint8Array[]): Generator<EncodedField, void> {
  let rest: Uint8Array = EMPTY_BYTES;
  for (const part of parts) {
    const bytes = rest.length === 0 ? part : concatBytes([rest, part]);
    let at = 0;
    for (;;) {
      const end = fieldEnd(bytes, at);
      if (end > bytes.length) break;
      yield encodedField(bytes.subarray(at, end));
      at = end;
    }
    rest = bytes.subarray(at);
  }
  if (rest.length > 0) throw new ProtoError("unexpected end of message");
}

function encodedField(field: Uint8Array): EncodedField {
  const r = new Reader(field);
  r.next();
  const number = r.tag >>> 3;
  return { number, field, payload: (r.tag & 7) === BYTES ? r.view() : EMPTY_BYTES };
}

/** Where the field at `at` ends. This is after the end of `bytes` if the field is incomplete. */
function fieldEnd(bytes: Uint8Array, at: number): number {
  const tag = varint(bytes, at);
  if ((tag.value & 7) !== BYTES) return varint(bytes, tag.end).end;
  const length = varint(bytes, tag.end);
  return length.end + length.value;
}

function varint(bytes: Uint8Array, at: number): { value: number; end: number } {
  let value = 0;
  for (let scale = 1; at < bytes.length; scale *= 128) {
    const byte = bytes[at++]!;
    value += (byte & 0x7f) * scale;
    if (byte < 0x80) return { value, end: at };
  }
  return { value: 0, end: Number.POSITIVE_INFINITY };
}

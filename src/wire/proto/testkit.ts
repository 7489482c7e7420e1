import { toEnd } from "../../common/base/testkit.ts";
import { type JsonRead, jsonToProtobuf } from "./json-read.ts";
import { decodeMessage, type Schema } from "./schema.ts";
import { BYTES, Writer } from "./wire.ts";

type Read<T> = Exclude<JsonRead, { kind: "message" }> | { kind: "message"; message: T };

/** For tests: the message that a handler sees of a request in JSON. */
export function jsonToMessage<T>(schema: Schema<T>, json: Uint8Array): Read<T> {
  const read = toEnd(jsonToProtobuf(schema, json));
  return read.kind === "message" ? { ...read, message: decodeMessage(schema, read.message) } : read;
}

/** A TxnRequest that puts the key "k" inside so many nested txns. Encoding would overflow the stack. */
export function nestedTxn(depth: number): Uint8Array {
  // Each length depends on what follows it, so the bytes are collected from the end.
  const reversed = [0x12, 5, 0x12, 3, 0x0a, 1, 0x6b].toReversed();
  const writer = new Writer();
  for (let i = 0; i < 2 * depth; i++) {
    writer.reset();
    writer.tag(i % 2 === 0 ? 4 : 2, BYTES);
    writer.varint(reversed.length);
    for (let at = writer.length - 1; at >= 0; at--) reversed.push(writer.bytes[at]!);
  }
  return Uint8Array.from(reversed.toReversed());
}

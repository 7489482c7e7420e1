import { concatBytes } from "../../common/base/index.ts";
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
  const parts: Uint8Array[] = [Uint8Array.of(0x12, 5, 0x12, 3, 0x0a, 1, 0x6b)];
  let length = parts[0]!.length;
  const writer = new Writer();
  for (let i = 0; i < 2 * depth; i++) {
    writer.reset();
    writer.tag(i % 2 === 0 ? 4 : 2, BYTES);
    writer.varint(length);
    parts.push(writer.copy());
    length += writer.length;
  }
  return concatBytes(parts.toReversed());
}

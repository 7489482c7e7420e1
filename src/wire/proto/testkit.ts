import { toEnd } from "../../common/base/testkit.ts";
import { type JsonRead, jsonToProtobuf } from "./json-read.ts";
import { decodeMessage, type Schema } from "./schema.ts";

type Read<T> = Exclude<JsonRead, { kind: "message" }> | { kind: "message"; message: T };

/** For tests: the message that a handler sees of a request in JSON. */
export function jsonToMessage<T>(schema: Schema<T>, json: Uint8Array): Read<T> {
  const read = toEnd(jsonToProtobuf(schema, json));
  return read.kind === "message" ? { ...read, message: decodeMessage(schema, read.message) } : read;
}

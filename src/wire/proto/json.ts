import { bytesToBase64 } from "../../common/base/index.ts";
import type { FieldInfo, Init, Schema } from "./schema.ts";

/**
 * Messages as JSON, as etcd's gateway writes them: field names as in the `.proto`
 * files, 64-bit numbers as decimal strings, bytes as base64, enums by name, zero values left out.
 */

type UntypedMessage = Record<string, unknown>;

export function messageToJson<T>(schema: Schema<T>, message: Init<T>): string {
  return JSON.stringify(jsonObject(schema, message as UntypedMessage));
}

function jsonObject(schema: Schema<unknown>, message: UntypedMessage): UntypedMessage {
  const object: UntypedMessage = {};
  for (const field of schema.fields) {
    const value = message[field.name];
    if (isUnset(field, value)) continue;
    object[field.protoName] = field.repeated
      ? (value as unknown[]).map((item) => jsonValue(field, item))
      : jsonValue(field, value);
  }
  return object;
}

export function isUnset(field: FieldInfo, value: unknown): boolean {
  if (value === undefined) return true;
  if (field.repeated) return (value as unknown[]).length === 0;
  if (field.oneof !== undefined || field.kind === "message") return false;
  return value instanceof Uint8Array ? value.length === 0 : !value;
}

function jsonValue(field: FieldInfo, value: unknown): unknown {
  switch (field.kind) {
    case "message":
      return jsonObject(field.of!(), value as UntypedMessage);
    case "bytes":
      return bytesToBase64(value as Uint8Array);
    case "int64":
    case "uint64":
    case "id":
    case "signedId":
      return String(value);
    case "enum":
      return enumName(field, value as number) ?? value;
    default:
      return value;
  }
}

function enumName(field: FieldInfo, value: number): string | undefined {
  const names = field.names!;
  return Object.keys(names).find((name) => names[name] === value);
}

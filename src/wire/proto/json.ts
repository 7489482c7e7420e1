import { bytesToBase64 } from "../../common/base/index.ts";
import type { FieldInfo, Init, Schema } from "./schema.ts";

/**
 * Messages as JSON, as etcd's gateway writes them: field names as in the `.proto`
 * files, 64-bit numbers as decimal strings, bytes as base64, enums by name, zero values left out.
 */

type UntypedMessage = Record<string, unknown>;

export function messageToJson<T>(schema: Schema<T>, message: Init<T>): string {
  return objectText(schema, message as UntypedMessage);
}

/**
 * The text is joined here, because `JSON.stringify` would search all base64 for characters to
 * escape. That takes several times as long as the encoding.
 */
function objectText(schema: Schema<unknown>, message: UntypedMessage): string {
  let text = "";
  for (const field of schema.fields) {
    const value = message[field.name];
    if (isUnset(field, value)) continue;
    const json = field.repeated
      ? `[${(value as unknown[]).map((item) => valueText(field, item)).join(",")}]`
      : valueText(field, value);
    text += `${text === "" ? "" : ","}"${field.protoName}":${json}`;
  }
  return `{${text}}`;
}

export function isUnset(field: FieldInfo, value: unknown): boolean {
  if (value === undefined) return true;
  if (field.repeated) return (value as unknown[]).length === 0;
  if (field.oneof !== undefined || field.kind === "message") return false;
  return value instanceof Uint8Array ? value.length === 0 : !value;
}

function valueText(field: FieldInfo, value: unknown): string {
  switch (field.kind) {
    case "message":
      return objectText(field.of!(), value as UntypedMessage);
    case "bytes":
      return `"${bytesToBase64(value as Uint8Array)}"`;
    case "int64":
    case "uint64":
    case "id":
    case "signedId":
      return `"${value as number | bigint}"`;
    case "enum":
      return JSON.stringify(enumName(field, value as number) ?? value);
    default:
      return JSON.stringify(value);
  }
}

function enumName(field: FieldInfo, value: number): string | undefined {
  const names = field.names!;
  return Object.keys(names).find((name) => names[name] === value);
}

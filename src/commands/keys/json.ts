import { goJson, RawJson } from "../../common/command-line/index.ts";
import type { Schema } from "../../wire/proto/index.ts";

/**
 * A message in the JSON of etcd's client: fields have their proto names, zero values are left out,
 * and numbers are numbers. The gateway's JSON differs in all three.
 */
export function messageJson<T>(schema: Schema<T>, message: T): RawJson {
  const entries: [string, unknown][] = [];
  for (const field of schema.fields) {
    const value = (message as Record<string, unknown>)[field.name];
    if (isZero(value)) continue;
    const convert = (item: unknown) =>
      field.of === undefined ? item : messageJson(field.of(), item as object);
    entries.push([field.protoName, Array.isArray(value) ? value.map(convert) : convert(value)]);
  }
  return new RawJson(goJson(Object.fromEntries(entries)));
}

function isZero(value: unknown): boolean {
  if (value instanceof Uint8Array || Array.isArray(value)) return value.length === 0;
  return value === undefined || value === 0 || value === 0n || value === "" || value === false;
}

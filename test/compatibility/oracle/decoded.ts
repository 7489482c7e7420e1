import { create, fromBinary, ScalarType } from "@bufbuild/protobuf";
import type { DescField, DescMessage, MessageShape } from "@bufbuild/protobuf";
import { BinaryReader, BinaryWriter, WireType } from "@bufbuild/protobuf/wire";

/**
 * Decodes a request of the KV service that may be malformed, as the servers do. If the library
 * cannot decode it, the result is an empty message.
 */
export function decoded<D extends DescMessage>(schema: D, bytes: Uint8Array): MessageShape<D> {
  try {
    return fromBinary(schema, knownFields(schema, bytes));
  } catch {
    return create(schema);
  }
}

/** To Go's protobuf, a field with the wrong wire type is unknown. The library would misread it. */
function knownFields(schema: DescMessage, bytes: Uint8Array): Uint8Array {
  const reader = new BinaryReader(bytes);
  const writer = new BinaryWriter();
  while (reader.pos < reader.len) {
    const [number, type] = reader.tag();
    const field = schema.fields.find((one) => one.number === number);
    if (field === undefined || type !== wireTypeOf(field)) reader.skip(type, number);
    else if (field.message === undefined) writer.tag(number, type).raw(reader.skip(type));
    else writer.tag(number, type).bytes(knownFields(field.message, reader.bytes()));
  }
  return writer.finish();
}

/** These requests have no numbers of fixed width, and no lists of numbers. */
function wireTypeOf({ message, scalar }: DescField): WireType {
  const hasLength = message || scalar === ScalarType.BYTES || scalar === ScalarType.STRING;
  return hasLength ? WireType.LengthDelimited : WireType.Varint;
}

import { base64ToBytes, EMPTY_BYTES } from "../../../common/base/index.ts";
import type { ServerCall } from "../../../wire/grpc/index.ts";
import {
  api,
  CODE,
  decodeMessage,
  encodeMessage,
  FILE_DESCRIPTORS,
  type FileDescriptor,
  type Init,
} from "../../../wire/proto/index.ts";
import type { HandlerContext } from "../context.ts";

type Response = Init<api.ServerReflectionResponse>;

/** grpc.reflection, both versions: sends the schemas to tools that have none. */
export function serverReflectionInfo(context: HandlerContext, call: ServerCall): void {
  call.onMessage = (bytes) => {
    const request = decodeMessage(api.ServerReflectionRequest, bytes);
    const response = answer(request, context.serviceNames);
    const whole = { validHost: request.host, originalRequest: request, ...response };
    call.send(encodeMessage(api.ServerReflectionResponse, whole));
  };
  call.onHalfClose = () => call.end({ code: CODE.ok, message: "" });
}

function answer(request: api.ServerReflectionRequest, names: readonly string[]): Response {
  if (request.listServices !== undefined) {
    return { listServicesResponse: { service: names.map((name) => ({ name })) } };
  }
  const file = find(request);
  if (file === undefined) return { errorResponse: notFound(request) };
  return { fileDescriptorResponse: { fileDescriptorProto: withImports(file) } };
}

function find(request: api.ServerReflectionRequest): FileDescriptor | undefined {
  const { fileByFilename, fileContainingSymbol } = request;
  return FILE_DESCRIPTORS.find(
    (file) =>
      file.name === fileByFilename ||
      (fileContainingSymbol !== undefined && file.symbols.includes(fileContainingSymbol)),
  );
}

function notFound(request: api.ServerReflectionRequest) {
  const name = request.fileByFilename ?? request.fileContainingSymbol ?? "";
  return { errorCode: CODE.notFound, errorMessage: `not found: ${name}` };
}

/** The file, and all files that it imports, each once. */
function withImports(file: FileDescriptor): Uint8Array[] {
  const files = new Set<FileDescriptor>([file]);
  for (const each of files) {
    for (const name of each.imports) {
      const imported = FILE_DESCRIPTORS.find((candidate) => candidate.name === name);
      if (imported !== undefined) files.add(imported);
    }
  }
  return [...files].map((each) => base64ToBytes(each.descriptor) ?? EMPTY_BYTES);
}

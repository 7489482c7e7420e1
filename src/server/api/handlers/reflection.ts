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
    if (response === undefined)
      return call.end({ code: CODE.invalidArgument, message: "the request asks for nothing" });
    const whole = { validHost: request.host, originalRequest: request, ...response };
    call.send(encodeMessage(api.ServerReflectionResponse, whole));
  };
  call.onHalfClose = () => call.end({ code: CODE.ok, message: "" });
}

/** Answers as grpc-go does. No schema declares an extension, so each type has none. */
function answer(
  request: api.ServerReflectionRequest,
  names: readonly string[],
): Response | undefined {
  const { fileByFilename: path, fileContainingSymbol: symbol } = request;
  const { fileContainingExtension: extension, allExtensionNumbersOfType: baseTypeName } = request;
  if (request.listServices !== undefined) {
    return { listServicesResponse: { service: names.toSorted().map((name) => ({ name })) } };
  }
  if (path !== undefined) return fileResponse(fileNamed(path), path);
  if (symbol !== undefined) return fileResponse(fileDeclaring(symbol), symbol);
  if (extension !== undefined) {
    return notFound(`extension ${extension.extensionNumber} of ${extension.containingType}`);
  }
  if (baseTypeName === undefined) return undefined;
  if (fileDeclaring(baseTypeName) === undefined) return notFound(baseTypeName);
  return { allExtensionNumbersResponse: { baseTypeName } };
}

const fileNamed = (path: string): FileDescriptor | undefined =>
  FILE_DESCRIPTORS.find(({ name }) => name === path);

const fileDeclaring = (symbol: string): FileDescriptor | undefined =>
  FILE_DESCRIPTORS.find(({ symbols }) => symbols.includes(symbol));

function fileResponse(file: FileDescriptor | undefined, asked: string): Response {
  if (file === undefined) return notFound(asked);
  return { fileDescriptorResponse: { fileDescriptorProto: withImports(file) } };
}

function notFound(asked: string): Response {
  return { errorResponse: { errorCode: CODE.notFound, errorMessage: `not found: ${asked}` } };
}

/** The file, and all files that it imports, each once. */
function withImports(file: FileDescriptor): Uint8Array[] {
  const files = new Set<FileDescriptor>([file]);
  for (const each of files) {
    for (const name of each.imports) {
      const imported = fileNamed(name);
      if (imported !== undefined) files.add(imported);
    }
  }
  return [...files].map((each) => base64ToBytes(each.descriptor) ?? EMPTY_BYTES);
}

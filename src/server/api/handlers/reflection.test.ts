/** The schemas are walked with another library than the one that listed their symbols. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { createFileRegistry, create, type DescFile, fromBinary } from "@bufbuild/protobuf";
import { nestedTypes } from "@bufbuild/protobuf/reflect";
import { FileDescriptorProtoSchema, FileDescriptorSetSchema } from "@bufbuild/protobuf/wkt";
import { freshDir } from "../../../../test/lib/processes.ts";
import {
  api,
  CODE,
  decodeMessage,
  encodeMessage,
  FILE_DESCRIPTORS,
  type Init,
} from "../../../wire/proto/index.ts";
import { FakeCall } from "../testkit.ts";
import { TestServer } from "../../serve/testkit.ts";

let server: TestServer;
before(async () => void (server = await TestServer.start(freshDir())));
after(() => server.stop());

function ask(version: string, request: Init<api.ServerReflectionRequest>): FakeCall {
  const call = new FakeCall(`/grpc.reflection.${version}.ServerReflection/ServerReflectionInfo`);
  server.api.serve(call);
  call.onMessage(encodeMessage(api.ServerReflectionRequest, request), call);
  if (call.isOpen) call.onHalfClose(call);
  return call;
}

/** The names that Go's `FindDescriptorByName` finds in a file. */
function* symbolsOf(file: DescFile): Generator<string> {
  for (const type of nestedTypes(file)) {
    const { typeName } = type;
    const within = (parts: readonly { name: string }[], scope = typeName): string[] =>
      parts.map(({ name }) => `${scope}.${name}`);
    yield typeName;
    if (type.kind === "service") yield* within(type.methods);
    if (type.kind === "enum") yield* within(type.values, typeName.replace(/\.\w+$/, ""));
    if (type.kind === "message") yield* within([...type.fields, ...type.proto.oneofDecl]);
    assert.notEqual(type.kind, "extension", "the handler knows of no extension");
  }
}

const decodeFile = (bytes: Uint8Array) => fromBinary(FileDescriptorProtoSchema, bytes);
const file = FILE_DESCRIPTORS.map(({ descriptor }) =>
  decodeFile(Buffer.from(descriptor, "base64")),
);
const { files } = createFileRegistry(create(FileDescriptorSetSchema, { file }));
const FILES = [...files];

for (const version of ["v1", "v1alpha"]) {
  const answer = (request: Init<api.ServerReflectionRequest>) =>
    decodeMessage(api.ServerReflectionResponse, ask(version, request).sent[0]!);

  test(`${version}: each symbol leads to the file that declares it`, () => {
    const symbols = new Set(FILES.flatMap((each) => [...symbolsOf(each)]));
    for (const known of ["KV.Put", "PutRequest.key", "RequestOp.request", "Compare.EQUAL"])
      assert.ok(symbols.has(`etcdserverpb.${known}`), known);
    for (const each of FILES) {
      for (const fileContainingSymbol of symbolsOf(each)) {
        const [first] =
          answer({ fileContainingSymbol }).fileDescriptorResponse?.fileDescriptorProto ?? [];
        assert.ok(first && Buffer.from(first).includes(each.proto.name), fileContainingSymbol);
      }
    }
  });

  test(`${version}: other names are not found, and a known type has no extensions`, () => {
    const type = "etcdserverpb.PutRequest";
    for (const request of [
      { fileContainingSymbol: "etcdserverpb" },
      { fileContainingSymbol: "etcdserverpb.KV.Get" },
      { fileContainingSymbol: "etcdserverpb.Compare.CompareResult.EQUAL" },
      { fileByFilename: "none.proto" },
      { allExtensionNumbersOfType: "etcdserverpb.None" },
      { fileContainingExtension: { containingType: type, extensionNumber: 1 } },
    ]) {
      assert.equal(answer(request).errorResponse?.errorCode, CODE.notFound);
    }
    const numbers = answer({ allExtensionNumbersOfType: type }).allExtensionNumbersResponse;
    assert.deepEqual({ ...numbers }, { baseTypeName: type, extensionNumber: [] });
    assert.equal(ask(version, {}).ended?.code, CODE.invalidArgument);
  });
}

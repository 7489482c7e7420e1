/** The schemas are walked with another library than the one that listed their symbols. */
import assert from "node:assert/strict";
import { createFileRegistry, create, type DescFile, fromBinary } from "@bufbuild/protobuf";
import { nestedTypes } from "@bufbuild/protobuf/reflect";
import { FileDescriptorProtoSchema, FileDescriptorSetSchema } from "@bufbuild/protobuf/wkt";
import type { Call } from "../../../../test/reliability/sim/scripted/call.ts";
import { serverTest } from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server } from "../../../../test/reliability/sim/scripted/server.ts";
import { type api, CODE, FILE_DESCRIPTORS, type Init, RPC } from "../../../wire/proto/index.ts";

type Request = api.ServerReflectionRequest;
type Response = api.ServerReflectionResponse;

function ask(server: Server, version: string, request: Init<Request>): Call<Request, Response> {
  const path = `/grpc.reflection.${version}.ServerReflection/ServerReflectionInfo`;
  const method = { ...RPC.ServerReflection.ServerReflectionInfo, path };
  const call = server.open<Request, Response>(method, request);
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
  const answer = (server: Server, request: Init<Request>): Response =>
    ask(server, version, request).answers[0]!;

  serverTest(`${version}: each symbol leads to the file that declares it`, async ({ leader }) => {
    const symbols = new Set(FILES.flatMap((each) => [...symbolsOf(each)]));
    for (const known of ["KV.Put", "PutRequest.key", "RequestOp.request", "Compare.EQUAL"])
      assert.ok(symbols.has(`etcdserverpb.${known}`), known);
    for (const each of FILES) {
      for (const fileContainingSymbol of symbolsOf(each)) {
        const [first] =
          answer(leader, { fileContainingSymbol }).fileDescriptorResponse?.fileDescriptorProto ??
          [];
        assert.ok(first && Buffer.from(first).includes(each.proto.name), fileContainingSymbol);
      }
    }
  });

  serverTest(
    `${version}: other names are not found, and a known type has no extensions`,
    async ({ leader }) => {
      const type = "etcdserverpb.PutRequest";
      for (const request of [
        { fileContainingSymbol: "etcdserverpb" },
        { fileContainingSymbol: "etcdserverpb.KV.Get" },
        { fileContainingSymbol: "etcdserverpb.Compare.CompareResult.EQUAL" },
        { fileByFilename: "none.proto" },
        { allExtensionNumbersOfType: "etcdserverpb.None" },
        { fileContainingExtension: { containingType: type, extensionNumber: 1 } },
      ]) {
        assert.equal(answer(leader, request).errorResponse?.errorCode, CODE.notFound);
      }
      const numbers = answer(leader, {
        allExtensionNumbersOfType: type,
      }).allExtensionNumbersResponse;
      assert.deepEqual({ ...numbers }, { baseTypeName: type, extensionNumber: [] });
      assert.equal(ask(leader, version, {}).ended?.code, CODE.invalidArgument);
    },
  );
}

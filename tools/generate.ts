/**
 * Run `node tools/generate.ts` after a change of a schema in proto/. It writes the tables of
 * messages and methods and the descriptors for the reflection service into src/wire/proto/gen, and
 * the codecs that tests compare with quord's own into test/lib/gen.
 *
 * npm installs the generator and the compiler into a temporary folder, so that building and testing
 * quord does not need them.
 */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Reader } from "../src/wire/proto/wire.ts";
import { tableSources } from "./proto-tables.ts";

const PACKAGES = ["@bufbuild/buf@1.75.0", "@bufbuild/protoc-gen-es@2.17.0"];
const root = join(import.meta.dirname, "..");
const home = process.env.QUORD_GENERATOR_DIR ?? join(tmpdir(), "quord-generator");
const out = join(root, "src/wire/proto/gen");
const outForTests = join(root, "test/lib/gen");

/** Without enums, and with `.ts` in imports: the result runs under type stripping. */
const template = {
  version: "v2",
  inputs: [{ directory: join(root, "proto") }],
  plugins: [
    {
      local: join(home, "node_modules/.bin/protoc-gen-es"),
      out: outForTests,
      opt: ["target=ts", "import_extension=ts", "erasable_syntax=true"],
    },
  ],
};

if (!existsSync(join(home, "node_modules"))) {
  mkdirSync(home, { recursive: true });
  execFileSync("npm", ["install", "--no-audit", "--no-fund", "--prefix", home, ...PACKAGES], {
    stdio: "inherit",
  });
}
const buf = (...args: string[]): Buffer =>
  execFileSync(join(home, "node_modules/.bin/buf"), args, {
    cwd: home,
    stdio: ["ignore", "pipe", "inherit"],
  });

rmSync(outForTests, { recursive: true, force: true });
buf("generate", "--template", JSON.stringify(template));

/** The fields of an encoded message, each as its number and bytes; other wire types are skipped. */
function* byteFields(bytes: Uint8Array): Generator<[number: number, value: Uint8Array]> {
  const reader = new Reader(bytes);
  while (reader.next()) {
    if (reader.tag % 8 === 2) yield [Math.floor(reader.tag / 8), reader.view()];
    else reader.skip();
  }
}

const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();

const fieldsAt = (bytes: Uint8Array, number: number): Uint8Array[] =>
  [...byteFields(bytes)].filter(([n]) => n === number).map(([, value]) => value);

type Kind = "file" | "message" | "enum" | "service" | "leaf";

/**
 * For each kind of descriptor, the kinds that it can contain, by field number in descriptor.proto.
 */
const DECLARES: Readonly<Record<Kind, Readonly<Record<number, Kind>>>> = {
  file: { 4: "message", 5: "enum", 6: "service", 7: "leaf" },
  message: { 2: "leaf", 3: "message", 4: "enum", 6: "leaf", 8: "leaf" },
  enum: { 2: "leaf" },
  service: { 2: "leaf" },
  leaf: {},
};

/** The full names of all that a descriptor declares. The field 1 of each is its name. */
function* symbolsIn(descriptor: Uint8Array, kind: Kind, scope: string): Generator<string> {
  for (const [number, inner] of byteFields(descriptor)) {
    const innerKind = DECLARES[kind][number];
    if (innerKind === undefined) continue;
    const name = `${scope}.${text(fieldsAt(inner, 1)[0]!)}`;
    yield name;
    // The values of an enum belong to the enclosing scope, as in C++.
    yield* symbolsIn(inner, innerKind, innerKind === "enum" ? scope : name);
  }
}

// google.protobuf.FileDescriptorProto: 1 name, 2 package, 3 dependency.
function describe(file: Uint8Array): string {
  const texts = (number: number): string[] => fieldsAt(file, number).map(text);
  return JSON.stringify({
    name: texts(1)[0],
    imports: texts(3),
    symbols: [...symbolsIn(file, "file", texts(2)[0]!)],
    descriptor: Buffer.from(file).toString("base64"),
  });
}

const image = buf(
  "build",
  join(root, "proto"),
  "--as-file-descriptor-set",
  "--exclude-source-info",
  "-o",
  "-",
);
const files = fieldsAt(image, 1);
for (const [name, source] of Object.entries(tableSources(files))) {
  writeFileSync(join(out, name), source);
}
writeFileSync(
  join(out, "descriptors.ts"),
  `/** Generated from proto/ by tools/generate.ts: what the reflection service answers. */
export interface FileDescriptor {
  readonly name: string;
  readonly imports: readonly string[];
  /** Full names of its messages, fields, oneofs, enums, enum values, services and methods. */
  readonly symbols: readonly string[];
  /** An encoded google.protobuf.FileDescriptorProto, in base64. */
  readonly descriptor: string;
}

export const FILE_DESCRIPTORS: readonly FileDescriptor[] = [
${files.map(describe).join(",\n")},
];
`,
);

import assert from "node:assert/strict";
import { test } from "node:test";
import { textToBytes } from "../../common/base/index.ts";
import { fileFormatOf } from "../../wire/policy/index.ts";
import { problemOfFile } from "./files.ts";
import { compiled } from "./testkit.ts";

/** Empty if the file fits. */
function problemOf(schema: unknown, name: string, text: string): string {
  const format = fileFormatOf(name)!;
  return problemOfFile(compiled(schema), textToBytes(name), textToBytes(text), format) ?? "";
}

const DB = {
  properties: { db: { properties: { port: { type: "integer" } }, required: ["host"] } },
  required: ["db"],
  additionalProperties: false,
};

test("the schema describes the document of each file, and a problem names its place", () => {
  const wrongPort = (place: string) => `${place}: /db/port must be integer (type)`;
  const files = {
    "a.yaml": ["db:\n  host: h\n  port: PORT\n", "line 3, column 3"],
    "prod/a.JSON": ['{"db": {"host": "h",\n"port": PORT}}', "line 2, column 1"],
    "a.toml": ['[db]\nhost = "h"\nport = PORT\n', "line 3, column 8"],
  } as const;
  for (const [name, [text, place]] of Object.entries(files)) {
    assert.equal(problemOf(DB, name, text.replace("PORT", "1")), "");
    assert.equal(problemOf(DB, name, text.replace("PORT", '"1"')), wrongPort(place));
  }
  assert.equal(
    problemOf(DB, "a.yml", "db: {host: h}\nsecret: 1\n"),
    'line 2, column 1: has an unknown property; the schema allows "db" (additionalProperties)',
  );
  const lists = { additionalProperties: { items: { type: "integer" } } };
  assert.match(problemOf(lists, "a.yml", "secret:\n- 1\n- b\n"), /^line 3, column 3: \/\*\/1 must/);
});

test("a schema that names a file describes it at that place", () => {
  const schema = { properties: { prod: { properties: { "a.yaml": DB } } } };
  assert.equal(problemOf(schema, "prod/a.yaml", "db: {host: h}"), "");
  assert.match(problemOf(schema, "prod/a.yaml", "db: {}"), /required property 'host'/);
});

test("a file whose name the schema has only at another place must fit the whole schema", () => {
  const schema = { properties: { prod: { properties: { "a.yaml": true } } }, required: ["db"] };
  assert.equal(problemOf(schema, "prod/a.yaml", "b: 1"), "");
  for (const name of ["a.yaml", "test/a.yaml"])
    assert.match(problemOf(schema, name, "b: 1"), /required property 'db'/, name);
  const inAnyFolder = { additionalProperties: { allOf: [{ properties: { "a.yaml": DB } }] } };
  assert.match(problemOf(inAnyFolder, "test/a.yaml", "db: {}"), /required property 'host'/);
});

test("a later document may leave out what the first has, and an empty file is an empty map", () => {
  const first = "---\n---\ndb: {host: h}\n---\n";
  assert.equal(problemOf(DB, "a.yaml", `${first}db: {port: 1}`), "");
  assert.match(problemOf(DB, "a.yaml", `${first}db: {port: a}`), /^line 5, column 6: .*integer/);
  assert.match(problemOf(DB, "a.yaml", "db: {}\n---\ndb: {host: h}"), /^line 1, .*'host'/);
  assert.match(problemOf(DB, "a.yaml", "# nothing"), /required property 'db'/);
  assert.equal(problemOf({ type: "object" }, "a.yaml", ""), "");
});

test("a value of .properties is a text only where the schema asks for one", () => {
  const properties = { "a.port": { minimum: 1 }, "a.pin": { type: "string" } };
  const check = (text: string) =>
    problemOf({ properties, required: ["a.port"] }, "a.properties", text);
  assert.equal(check("a.port=0\na.port=80\n#---\na.pin=1234"), "");
  assert.match(check("a.port=80\n#---\na.port=0"), /^line 3, column 1: \/a.port must be >= 1/);
  assert.match(check("a.pin=1"), /required property 'a.port'/);
});

test("scalars have the types of YAML 1.2, and long integers all their digits", () => {
  const text = "[True, ~, 0x10, no, 007, '1', {__proto__: }]";
  const schema = '{"const": [true, null, 16, "no", "007", "1", {"__proto__": null}]}';
  assert.equal(problemOf(schema, "a.yaml", text), "");
  assert.match(problemOf('{"maximum": 9007199254740992}', "a.yaml", "9007199254740993"), /maximum/);
});

test("too many aliases, levels or bytes are refused with their cause", () => {
  const levels = Array.from(
    { length: 9 },
    (_, i) => `a${i + 1}: &a${i + 1} [${`*a${i},`.repeat(9)}]`,
  );
  assert.match(problemOf(true, "a.yaml", ["a0: &a0 x", ...levels].join("\n")), /aliases expand/);
  const deep = "[".repeat(20_000) + "]".repeat(20_000);
  for (const [name, text] of Object.entries({
    "a.yaml": deep,
    "a.json": deep,
    "a.toml": `a=${deep}`,
  }))
    assert.match(problemOf(true, name, text), /nest/, name);
  assert.match(problemOf(true, "a.properties", "#".repeat(2 ** 21 + 1)), /more than 2097152 bytes/);
});

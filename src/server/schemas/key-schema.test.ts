import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { z } from "zod";
import { textToBytes } from "../../common/base/index.ts";
import { compile } from "./key-schema.ts";
import { compiled, problemOf, runOfficialSuite } from "./testkit.ts";

const SUITE = join(import.meta.dirname, "../../../../shared/testdata/json-schema");
const noSuite = !existsSync(SUITE) && `the official test suite is not in ${SUITE}`;

test("the official suite: right answers, or a refusal by name", { skip: noSuite }, (t) => {
  const { wrong, refusedKeywords, ...counts } = runOfficialSuite(SUITE);
  t.diagnostic(JSON.stringify({ ...counts, refusedKeywords }));
  assert.deepEqual(wrong, []);
  for (const keyword of refusedKeywords)
    assert.match(keyword, /^(\$(ref|schema|dynamicRef)|unevaluatedItems|enum|properties)$/);
  assert.ok(counts.right > 5 * counts.refused);
});

const Tree: z.ZodType = z.object({
  size: z.int(),
  children: z.record(
    z.string(),
    z.lazy(() => Tree),
  ),
});
const Config = z.object({
  workers: z.int().min(1),
  zip: z.string().min(5),
  price: z.number().multipleOf(0.01).optional(),
  level: z.enum(["info", "1"]),
  db: z.object({ host: z.hostname(), port: z.int().default(5432) }).nullable(),
  flags: z.record(z.string().regex(/^[\w-.]+$/), z.boolean()),
  store: z.discriminatedUnion("kind", [
    z.object({ kind: z.literal("s3"), bucket: z.string() }),
    z.object({ kind: z.literal("disk"), bytes: z.int() }),
  ]),
  owners: z.array(z.object({ id: z.string(), mail: z.email().optional() }).meta({ id: "Owner" })),
  tree: Tree,
});

test("the JSON Schema of a zod schema accepts what the program accepts", () => {
  const cases: [name: string, text: string, problem?: RegExp][] = [
    ["workers", "8"],
    ["/workers//", " 8\n"],
    ["workers", "eight", /^must be integer \(type\)$/],
    ["workers", "0", /^must be >= 1 \(minimum\)$/],
    ["workers/a", "1", /not a folder \(type\)$/],
    ["zip", "10115"],
    ["zip", "101", /\(minLength\)$/],
    ["price", "0.07"],
    ["price", "143.48"],
    ["price", "0.075", /multiple of 0.01/],
    ["level", "1"],
    ["level", "loud", /one of "1", "info" \(enum\)/],
    ["db", "null"],
    ["db", '\uFEFF{"host":"a.example"}'],
    ["db", '{"host":"a.example"', /must be object/],
    ["db", '{"host":"a",}', /must be object.*column 12: JSON allows no comma/],
    ["db", '{"host":"a","port":"x"}', /^\/port must be integer \(type\), or must be null/],
    ["db/host", "a b", /\(pattern\)$/],
    ["db/port", "x", /^must be integer \(type\)$/],
    ["flags/a.b", "true"],
    ["flags/a b", "true", /^the name "a b" must match/],
    ["store/kind", "disk"],
    ["store/kind", "tape", /"s3" \(const\), or must be "disk"/],
    ["store/bytes", "1"],
    ["owners", '[{"id":12345678901234567890,"mail":"a@b.example"}]'],
    ["owners", '[{"id":1}]', /^\/0\/id must be string/],
    ["tree/children/a/children/b/size", "1"],
    ["tree/children/a/children/b/size", "1.5", /must be integer/],
  ];
  for (const options of [
    {},
    { io: "input" },
    { reused: "ref" },
    { target: "draft-7", io: "input", reused: "ref" },
  ] as const) {
    const schema = compiled(z.toJSONSchema(Config, options));
    for (const [name, text, problem = /^$/] of cases) {
      assert.match(problemOf(schema, name, text), problem, `${name} = ${text}`);
    }
  }
  const schema = compiled(z.toJSONSchema(Config));
  assert.match(
    problemOf(schema, "wrokers", "1"),
    /"wrokers" is unknown; the schema allows "workers"/,
  );
  assert.deepEqual(schema.skipped().slice(0, 2), ["required at #", "oneOf at #/properties/store"]);
});

test("a value counts as text only where the schema asks for a string", () => {
  assert.match(problemOf(compiled({ minimum: 1 }), "", "0"), /minimum/);
  assert.equal(problemOf(compiled({ allOf: [{ minimum: 1 }, { type: "string" }] }), "", "0"), "");
  assert.match(compiled({}).problemOf(textToBytes("a"), Uint8Array.of(0xff))!, /UTF-8/);
});

test("a line ending belongs to the value, since a client that gets the key has it", () => {
  const stage = compiled({ enum: ["prod"] });
  assert.match(problemOf(stage, "", "prod\n"), /\(enum\); remove the line ending after the value$/);
  assert.match(problemOf(stage, "", "test\n"), /\(enum\)$/);
  assert.equal(problemOf(compiled({ type: "string", pattern: "\n$" }), "", "entry\n"), "");
});

test("a problem repeats no part of the value, and is safe for a terminal", () => {
  const inner = {
    properties: { "a\x1b[2J": { pattern: "^\u202e$" } },
    additionalProperties: false,
  };
  const schema = compiled({ additionalProperties: inner });
  for (const value of [{ secret: { "a\x1b[2J": "secret" } }, { secret: { secret: 1 } }]) {
    const problem = problemOf(schema, "", JSON.stringify(value));
    assert.match(problem, /^\/\*[ -~]+$/);
    assert.doesNotMatch(problem, /secret/);
  }
});

test("a schema that cannot be used is refused with its keyword and place", () => {
  const cases: [unknown, RegExp][] = [
    [{ properties: { a: { $dynamicRef: "#" } } }, /at #\/properties\/a is not supported/],
    [{ type: "int" }, /at #\/type must be one of/],
    [{ $ref: "other.json" }, /"\$ref" at # must point to a part of this schema/],
    [{ allOf: [{ $ref: "#" }] }, /without end/],
    [{ pattern: "(" }, /Invalid regular expression: \/\(\//],
    [{ pattern: "^(?!a)\\p{L}[\\w-.]" }, /Invalid character class/],
    [{ patternProperties: { "(": true } }, /Invalid regular expression: \/\(\//],
    [{ $ref: "#/a", a: { type: 1 } }, /at #\/a\/type must be/],
    [{ $schema: "http://json-schema.org/draft-03/schema#" }, /must name draft 4, 6/],
  ];
  for (const [schema, problem] of cases) assert.match(String(compile(schema)), problem);
});

test("patterns mean what they mean in JavaScript", () => {
  const patterns = String.raw`^\s$ ^\S+$ ^.$ ^[^]$ a$ ^\w\b (a)\1 ^\p{Lu} ^\u{1F600}$ ^(?!a) ^\cJ$ \/`;
  const texts = ["a", "aa", "a\n", "\n", "\r", "\v", "\u00a0", "\u2028", "É", "😀", "/", ""];
  for (const pattern of patterns.split(" ")) {
    const schema = compiled({ pattern });
    for (const text of texts) {
      const fits = problemOf(schema, "", JSON.stringify(text)) === "";
      assert.equal(fits, new RegExp(pattern, "u").test(text), `${pattern} ${JSON.stringify(text)}`);
    }
  }
});

test("deep and large values get an answer", () => {
  const nested = compiled({ items: { $ref: "#" }, additionalProperties: { $ref: "#" } });
  assert.match(problemOf(nested, "", "[".repeat(99_999) + "]".repeat(99_999)), /too deeply/);
  assert.match(problemOf(nested, "a/".repeat(99_999), "1"), /too deeply/);
  assert.match(problemOf(compiled({}), "a", "[".repeat(1000) + "]".repeat(1000)), /too deeply/);
  assert.match(problemOf(compiled({}), "a/".repeat(1001), "1"), /too deeply/);
  assert.match(problemOf(nested, "a", "x".repeat(3_000_000)), /cannot be checked/);
  const items = Array.from({ length: 20_000 }, (_, id) => ({ id }));
  assert.equal(problemOf(compiled({ uniqueItems: true }), "", JSON.stringify(items)), "");
});

test("a schema with as many properties as a policy can hold compiles", () => {
  const names = Array.from({ length: 2500 }, (_, at) => at.toString(36));
  const properties = Object.fromEntries(names.map((name) => [name, { type: "integer" }]));
  const schema = compiled({ properties, additionalProperties: false });
  assert.equal(problemOf(schema, "", '{"zz":1}'), "");
  assert.match(problemOf(schema, "", '{"zz":"a"}'), /^\/zz must be integer/);
  assert.match(problemOf(schema, "", '{"zzzz":1}'), /unknown property/);
  assert.match(problemOf(schema, "zz", "a"), /^must be integer/);
});

test("a default counts also behind a $ref, and beside null", () => {
  const port = z.int().default(1);
  const Ports = z.object({ a: port, b: port, c: z.int().default(2).nullable(), d: z.int() });
  const schema = compiled(z.toJSONSchema(Ports, { reused: "ref" }));
  assert.equal(problemOf(schema, "", '{"d":1}'), "");
  assert.match(problemOf(schema, "", "{}"), /required property 'd'/);
});

test("const and enum compare objects whatever the names of their properties", () => {
  for (const name of ["constructor", "valueOf", "toString"]) {
    const value = { [name]: { a: 1, b: 2 } };
    for (const schema of [compiled({ const: value }), compiled({ enum: [1, value] })]) {
      assert.equal(problemOf(schema, "", `{"${name}":{"b":2,"a":1}}`), "");
      assert.match(problemOf(schema, "", `{"${name}":{"a":1}}`), /^must be .*\((const|enum)\)$/);
    }
  }
});

test("a number that a double would change is no `number`, as for watchConfig", () => {
  const schema = compiled(z.toJSONSchema(z.object({ id: z.string(), size: z.number() })));
  for (const long of ["12345678901234567891", "1e-999", "1e999"]) {
    assert.match(problemOf(schema, "size", long), /must be number/, long);
    assert.match(problemOf(schema, "", `{"id":"a","size":${long}}`), /must be number/, long);
    assert.equal(problemOf(schema, "id", long), "", long);
    assert.equal(problemOf(schema, "", `{"id":${long},"size":100000000000000000000}`), "", long);
  }
  for (const kept of [
    "0.30000000000000004",
    "0.00000000000000000001",
    `0.${"0".repeat(400)}1`,
    "1e100",
    "9007199254740992",
  ]) {
    assert.equal(problemOf(schema, "size", kept), "", kept);
  }
  assert.equal(problemOf(schema, "", '{"id":100000000000000000000,"size":1}'), "");
});

test("a value that breaks a rule behind a $ref does not stay in memory", () => {
  setFlagsFromString("--expose-gc");
  const heapBytes = (): number => {
    runInNewContext("gc")();
    return process.memoryUsage().heapUsed;
  };
  const $defs = { b: { type: "object" } };
  const schema = compiled({ properties: { a: { $ref: "#/$defs/b" } }, $defs });
  const before = heapBytes();
  assert.match(problemOf(schema, "", `{"a":[${"{},".repeat(300_000)}{}]}`), /must be object/);
  assert.ok(heapBytes() - before < 5e6);
  assert.equal(problemOf(schema, "a", "{}"), "");
});

test("a pattern that only a key reaches is compiled with the schema", () => {
  const beside = (pattern: string) => ({ anyOf: [{ properties: { a: { pattern } } }, {}] });
  assert.equal(problemOf(compiled(beside("^[\\w-.]+$")), "a", "x"), "");
  for (const pattern of ["(", `(?!b)${"a".repeat(40_000)}`, `(?!b)\u0101${"a".repeat(40_000)}`]) {
    assert.match(String(compile(beside(pattern))), /Invalid regular expression/);
  }
});

test("a short array keeps the rules contains and uniqueItems", () => {
  const contains = { const: 1 };
  const prefixItems = [true, true, { type: "integer" }];
  for (const [schema, text] of [
    [{ items: { contains } }, "[[1],[]]"],
    [{ prefixItems, contains }, "[2]"],
    [{ prefixItems, uniqueItems: true }, "[1,1]"],
  ] as const) {
    assert.notEqual(problemOf(compiled(schema), "", text), "", text);
  }
});

test("an empty name cannot be required, since ajv would not miss it", () => {
  for (const schema of [{ required: ["a", ""] }, { dependentRequired: { a: [""] } }]) {
    assert.match(String(compile(schema)), /cannot require an empty name/);
  }
});

/** Schemas as other tools write them. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { readValueFile } from "../../wire/key-files/index.ts";
import { compiled, keysOf, problemOf } from "./testkit.ts";

const draft = (number: number) => ({ $schema: `http://json-schema.org/draft-0${number}/schema#` });
const LATEST = { $schema: "https://json-schema.org/draft/2020-12/schema" };

type Case = [schema: unknown, fits: string, breaks: string, warnings?: RegExp | undefined];

function check(cases: readonly Case[]): void {
  for (const [source, fits, breaks, warnings = /^$/] of cases) {
    const [schema, title] = [compiled(source), JSON.stringify(source)];
    assert.equal(problemOf(schema, "", fits), "", title);
    assert.notEqual(problemOf(schema, "", breaks), "", title);
    assert.match(schema.warnings().join("\n"), warnings, title);
  }
}

test("each draft has its own meaning", () => {
  const beside = { $ref: "#/definitions/a", maximum: 5, definitions: { a: { minimum: 1 } } };
  const tuple = { items: [{ type: "integer" }], additionalItems: false };
  check([
    [{ ...draft(4), minimum: 1, exclusiveMinimum: true }, "2", "1"],
    [{ ...draft(4), maximum: 1, exclusiveMaximum: false }, "1", "2"],
    [{ ...draft(6), dependencies: { a: ["b"] } }, '{"a":1,"b":1}', '{"a":1}'],
    [{ ...draft(7), ...beside }, "6", "0", /"maximum" at # is ignored beside "\$ref"/],
    [beside, "5", "6"],
    [{ ...draft(7), required: ["a"], properties: { a: { default: 1 } } }, '{"a":2}', "{}"],
    [{ $schema: "https://json-schema.org/draft/2019-09/schema", ...tuple }, "[1]", "[1,2]"],
    [{ $schema: "http://json-schema.org/schema#", ...tuple }, "[1]", "[1,2]", /read as draft-07/],
    [{ ...draft(7), format: "ipv4" }, "127.0.0.1", "a"],
    [{ format: "ipv4", maxLength: 1 }, "a", "aa"],
  ]);
});

test("a $ref finds anchors, addresses, and parts below unknown keywords", () => {
  const one = { const: 1 };
  check([
    [{ $ref: "#a", $defs: { a: { $anchor: "a", ...one } } }, "1", "2"],
    [{ $id: "https://a.example/b", $ref: "c", $defs: { c: { $id: "/c", ...one } } }, "1", "2"],
    [{ ...draft(7), $ref: "#/$defs/a", $defs: { a: one } }, "1", "2"],
    [{ $ref: "#/components/a", components: { a: one } }, "1", "2", /"components"/],
  ]);
});

test("an unknown keyword gets one warning, and has no effect", () => {
  check([
    [
      { minimun: 1, maximum: 1, items: { minimun: 1 } },
      "0",
      "2",
      /^.*"minimun" at # is unknown.*$/,
    ],
    [{ type: "integer", nullable: true }, "1", "null", /"nullable"/],
    [{ type: "integer", $async: true, constructor: 1 }, "1", "a", /"\$async".*\n.*"constructor"/],
    [{ type: "integer", discriminator: {}, types: [] }, "1", "a", /"discriminator".*\n.*"types"/],
    [{ type: "integer", "x-unit": "s" }, "1", "a"],
  ]);
});

test("unevaluatedProperties refuses a key that no branch could take", () => {
  const anyOf = [{ properties: { a: { const: 1 } } }, { properties: { b: true } }];
  const source = { anyOf, unevaluatedProperties: false };
  check([[source, '{"a":1,"b":1}', '{"a":2,"b":1}']]);
  assert.equal(problemOf(compiled(source), "b", "1"), "");
  assert.match(problemOf(compiled(source), "c", "1"), /not allowed/);
});

test("a pattern of another language keeps its meaning, or gets a warning", () => {
  const [go, differs] = [/as Go reads it/, /differs from other languages/];
  const cases: Case[] = [
    ["^[[:alnum:]]+$", "blue", "a]", go],
    ["\\A[a-z]+\\z", "blue", "Abz", go],
    ["^\\pL+$", "blue", "-", go],
    ["(?i)^(?P<a>blue)$", "BLUE", "red", go],
    ["^\\Qa.\\E\\x{41}$", "a.A", "abA", go],
    ["^a\\Z", "aZ", "a", differs],
    ["\\A(?!b)", "A", "a", differs],
    ["^a{,2}$", "a{,2}", "a", differs],
    ["^[a-z&&b]$", "a", "A", differs],
    ["^[a[b]]$", "a]", "a", differs],
    ["^[^]a]$", "ba]", "b", differs],
    ["^\\-.$", "-a", "-\u{1f600}", /emoji/],
    ["^\\\\A\\-[\\w-.]+$", "\\A-a", "A-a"],
    ["^(\\d(\\.(?!$)|$)){2}$", '"1.2"', "1.2."],
  ];
  check(cases.map(([pattern, fits, breaks, said]) => [{ ...LATEST, pattern }, fits, breaks, said]));
  check([
    [{ pattern: "^\\w$" }, "a", "\u00e9", /only ASCII/],
    [{ pattern: "^.$", items: { pattern: "\\-" } }, "\u{1f600}", "ab"],
    [{ patternProperties: { "\\Aa": false } }, '{"Aa":1}', '{"a":1}', go],
  ]);
});

test("integers of 64 bits are exact, in a schema and in a value", () => {
  const cases: [rule: string, fits: bigint, breaks: bigint][] = [
    ['"maximum":9223372036854775807', 2n ** 63n - 1n, 2n ** 63n],
    ['"minimum":-9223372036854775808', -(2n ** 63n), -(2n ** 63n) - 1n],
    ['"exclusiveMaximum":18446744073709551615', 2n ** 64n - 2n, 2n ** 64n - 1n],
    ['"maximum":1e18', 10n ** 18n, 10n ** 18n + 1n],
    ['"const":9007199254740993', 2n ** 53n + 1n, 2n ** 53n],
    ['"enum":[9007199254740992,9007199254740993]', 2n ** 53n + 1n, 2n ** 53n + 2n],
    ['"multipleOf":2,"maxLength":18446744073709551615', 2n ** 60n + 2n, 2n ** 60n + 1n],
  ];
  for (const [rule, fits, breaks] of cases) {
    const nested = `{"$schema":"${draft(7).$schema}","items":{"type":"integer",${rule}}}`;
    check([
      [`{${rule}}`, `${fits}`, `${breaks}`],
      [nested, `[${fits}]`, `[${breaks}]`],
    ]);
  }
  const problem = problemOf(compiled('{"maximum":9223372036854775807}'), "", "1e19");
  assert.equal(problem, "must be <= 9223372036854775807 (maximum)");
});

test("the schema of the Helm chart takes the chart's values", () => {
  const read = (name: string): unknown =>
    readValueFile(readFileSync(`${import.meta.dirname}/../../../deploy/helm/quord/${name}`));
  const schema = compiled(read("values.schema.json"));
  for (const key of keysOf(read("values.yaml"))) assert.equal(problemOf(schema, ...key), "");
  assert.match(problemOf(schema, "replicas", "three"), /must be/);
});

test("a rule that JSON.stringify has rounded still takes the integer that it was made of", () => {
  const long = 2n ** 60n;
  check([
    [{ minimum: 2 ** 60 }, `${long}`, `${long - 1n}`],
    [{ maximum: -(2 ** 60) }, `${-long}`, `${1n - long}`],
    [{ const: 2 ** 60 }, `${long}`, `${long + 1n}`],
    [{ const: 2 ** 60 }, `${2 ** 60}`, `${long + 1n}`],
    [{ enum: [{ a: 2 ** 60 }] }, `{"a":${long}}`, `{"a":${long + 1n}}`],
    [{ multipleOf: 2 ** 60 }, `${2n * long}`, `${long + 1n}`],
    [`{"minimum":${long + 1n}}`, `${long + 1n}`, `${long}`],
  ]);
});

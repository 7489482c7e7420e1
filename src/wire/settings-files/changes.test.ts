import assert from "node:assert/strict";
import { test } from "node:test";
import { textToBytes } from "../../common/base/index.ts";
import { type ImportOptions, writeKeyFile } from "../key-files/index.ts";
import { readSettingsFile } from "./settings-file.ts";

const SPRING: ImportOptions = { name: "application.yaml", profiles: ["default"] };
const WAY_OUT = /quordctl put shop\/application.yaml < application.yaml$/m;

function said(options: ImportOptions | string, file: string): string {
  const warnings: string[] = [];
  const given = typeof options === "string" ? { name: options } : options;
  readSettingsFile(textToBytes(file), given, (one) => warnings.push(one));
  return warnings.join("\n");
}

test("a rule that moves past one that it overlaps is named, in every format", () => {
  for (const [options, file] of [
    [SPRING, 'g: {"[/staff/**]": a, "[/**]": b}'],
    ["a.yaml", 'g: {"[/staff/**]": {role: a}, "[/**]": {role: b}}'],
    ["a.json", '{"g": {"[/staff/**]": "a", "[/**]": "b"}}'],
    ["a.toml", '[g]\n"[/staff/**]" = 1\n"[/**]" = 2'],
    ["a.ini", "[staff.*]\na=1\n[*]\na=2"],
    ["a.properties", "g[/staff/**]=a\ng[/**]=b"],
    ["a.properties", "chain[0].g[/staff/**]=a\nchain[0].g[/**]=b"],
    ["a.properties", "host[*.shop].g[/staff/**]=a\nhost[*.shop].g[/**]=b"],
    ["a.yaml", "g: {/staff/**: a, /**: b}"],
    ["a.yaml", 'g: {"[/staff/x]": a, "[/]": b}'],
    ["a.yaml", 'g: {"[/{any}]": a, "[/staff]": b}'],
    ["a.yaml", 'g: {"[^/staff/.*]": a, "[.*]": b}'],
    ["a.yaml", 'g: {"[staff.example]": a, "[*.example]": b}'],
    ["a.yaml", 'g: {"[10.1.0.0/16]": staff, "[0.0.0.0/0]": b}'],
    ["a.yaml", "routes: {staff: {path: /staff}, rest: {path: /**}}"],
    ["a.yaml", "routes: {staff: /staff/**, rest: /**}"],
    [SPRING, 'g: {"[/**]": b}\n---\ng: {"[/staff/**]": a}'],
  ] as const) {
    assert.match(said(options, file), /^the order of a map is not kept.*(staff|10\.1)/, file);
    assert.match(said(options, file), WAY_OUT);
  }
});

test("an order that stays, or that decides nothing, gets no warning", () => {
  for (const file of [
    "server: {port: 1, address: a}\nlogging: {level: {root: a, com.example: b}}",
    'g: {"[/**]": b, "[/staff/**]": a}',
    'g: {"[/web/**]": a, "[/api/**]": b}',
    'g: [{"[/staff/**]": a, "[/**]": b}]',
    'web: {include: "*", base-path: /, exclude: env}',
    "ui: {path: /}\ndocs: {path: /docs}",
    "web: {url-pattern: /*}\nstat: {url-pattern: /stat/*}",
    "quarkus: {permission: {staff: {paths: /staff/*}, rest: {paths: /*}}}",
  ])
    assert.equal(said(SPRING, file) + said("application.yaml", file), "", file);
  // A member has the place of its first property.
  assert.equal(said("a.properties", "g[/**].age=1\ng[/staff/**].age=2\ng[/**].role=a"), "");
  const list = Array.from({ length: 11 }, (_, at) => `open[${at}]=/a/${at}/**`);
  assert.equal(said("a.properties", [...list, "open[11]=/**"].join("\n")), "");
});

test("each other change of meaning is named with the way out, and without the value", () => {
  for (const [options, file, cause] of [
    ["a.properties", "a.b=[7777]", /read as JSON/],
    ["a.properties", 'rules=[{"a": 7777}]', /read as JSON/],
    ["", "a.b=[7777]", /read as JSON/],
    ["a.properties", "password=null", /read as JSON/],
    ["a.yaml", "a: {b: '[7777, 1]'}", /read as JSON/],
    ["application.yaml", 'a: {b: "[7777, 1]"}', /read as JSON/],
    ["a.json", '{"a": "[7777]"}', /read as JSON/],
    ["a.toml", "a = '[7777]'", /read as JSON/],
    ["a.properties", "a.B/pay/Retry/delay=7777", /slash will become a dot/],
    ["a.yaml", "stock/mp-rest/url: 7777", /slash will become a dot/],
    ["a.yaml", "spring: {types: {text/html: 7777}}", /slash will become a dot/],
    ["application.yaml", "db.password: null", /the string null or {}/],
    ["application.yaml", "db.options: {}", /the string null or {}/],
    ["application.yaml", "mode: 07777", /this number/],
    [SPRING, "version: 7777.10", /this number/],
    [SPRING, "a: {versions: [7777.10]}", /this number/],
    [SPRING, "versions: {7777.5: {url: a}}", /split at its dot/],
    ["application.yaml", "a: [{versions: {-7777.5: {url: a}}}]", /split at its dot/],
    [{ ...SPRING, name: "a.properties" }, "a=é7777", /as Latin-1/],
  ] as const) {
    const warning = said(options, file);
    assert.match(warning, cause, file);
    assert.match(warning, WAY_OUT);
    assert.doesNotMatch(warning, /7777/);
  }
});

test("what only Spring reads otherwise gets no warning in the files of others", () => {
  assert.equal(said("a.yaml", "db/port: 1.10\nmode: 022\na.b: null"), "");
  assert.equal(said("application.yaml", "quarkus: {version: 1.10, mode: 022}"), "");
  assert.equal(said("application.properties", 'a=é\nb.c=[1, 2]\nd."e/f"=1\ng[/h]=1'), "");
});

test("a name with digits gets no warning if Spring reads the same name from the keys", () => {
  assert.equal(said(SPRING, 'a: {"1.5": b, "[2.5]": b, 1.2.3: b, 404: b}'), "");
  assert.equal(said("a.yaml", "a: {1.5: b}"), "");
});

test("an export is imported without a warning", () => {
  const values = ["[1]", "[1, 2]", "[\n  1\n]\n", "[1.10]", '["\\u0041"]', "null", "{}", "1.10"];
  const entries = values.map((value, at) => ({
    name: textToBytes(`a/${at}`),
    value: textToBytes(value),
  }));
  for (const format of ["json", "yaml"] as const)
    assert.equal(said({ format }, writeKeyFile(entries, format).join("\n")), "");
});

test("a text that spells a very deep list is imported", () => {
  assert.equal(said("a.json", `{"a": "${"[".repeat(20_000)}${"]".repeat(20_000)}"}`), "");
});

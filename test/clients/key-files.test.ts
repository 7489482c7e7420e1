/** Properties of key files: round trips, and agreement with their other readers. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { parseEnv } from "node:util";
import * as fc from "fast-check";
import { parse as parseYaml } from "yaml";
import { validate } from "../../src/client/sdk/json.ts";
import { leafOf, treeOf } from "../../src/client/sdk/config/tree.ts";
import {
  type Entry,
  KeyFileError,
  variablesOf,
  writeKeyFile,
} from "../../src/wire/key-files/index.ts";
import { readKeyFile } from "../../src/wire/key-files/testkit.ts";
import { KEY_FILE_FORMATS, type KeyFileFormat } from "../../src/wire/key-files/index.ts";

const RUNS = { numRuns: 200 };

const PIECES = [
  ..."//ab \n\n\t\r\0\x1b\x7f\x85\u2028\uFEFF\uFFFD\uFFFFé😀#:-?|>&*!%@'\"`$\\{}[],=~",
  ..."__proto__ << --- ... no null 1.10 007 8 -0 1e3 {} [] [1.10] \\n".split(" "),
  "k".repeat(1100),
  "a/".repeat(120),
];

const textOf = (pieces: readonly string[], maxLength: number) =>
  fc.array(fc.constantFrom(...pieces), { maxLength }).map((parts) => parts.join(""));
const utf8 = (texts: fc.Arbitrary<string>) => texts.map((text) => Buffer.from(text));
const anyText = utf8(
  fc.oneof(textOf(PIECES, 5), textOf([..."a\n #-"], 8), fc.json({ maxDepth: 2 })),
);
const anyBytes = fc.oneof(
  anyText,
  anyText,
  fc.uint8Array().map((bytes) => Buffer.from(bytes)),
);

const entriesOf = (name: fc.Arbitrary<Buffer>, value: fc.Arbitrary<Buffer>) =>
  fc
    .uniqueArray(fc.record({ name, value }, { noNullPrototype: true }), {
      selector: (one) => one.name.toString("hex"),
    })
    .map((entries): Entry[] => entries.toSorted((a, b) => a.name.compare(b.name)));

const paths = utf8(textOf(["a", "b", "/", "/"], 5));
const fileOf = (entries: readonly Entry[], format: KeyFileFormat): string =>
  `${writeKeyFile(entries, format).join("\n")}\n`;

function assertRoundTrip(entries: readonly Entry[], format: KeyFileFormat): string {
  const file = fileOf(entries, format);
  assert.deepEqual(readKeyFile(Buffer.from(file), format), entries);
  assert.deepEqual(readKeyFile(Buffer.from(file)), entries);
  assert.doesNotMatch(file, /(?![\n\t])\p{Cc}/u);
  return file;
}

test("YAML gives back any keys and values", async () => {
  const entries = entriesOf(fc.oneof(paths, anyBytes), anyBytes);
  await fc.assert(
    fc.property(entries, (each) => void assertRoundTrip(each, "yaml")),
    RUNS,
  );
});

test("JSON gives back any texts, and is the same tree as YAML for other readers", async () => {
  const property = fc.property(entriesOf(fc.oneof(paths, anyText), anyText), (entries) => {
    const tree: unknown = JSON.parse(assertRoundTrip(entries, "json"));
    assert.deepEqual(parseYaml(fileOf(entries, "yaml")), tree);
    assert.deepEqual(readKeyFile(Buffer.from(JSON.stringify(tree)), "json"), entries);
  });
  await fc.assert(property, RUNS);
});

test(".env refuses a key, or gives it back, and is the same for sh and for Node", async () => {
  const names = utf8(textOf(["a", "B", "/", "-", ".", "_", "1", "__proto__"], 4));
  const values = utf8(textOf([..."ab \n\t#'\"`$\\=~!;é", "$(exit 1)", "\nX=1\n"], 6));
  const variableOf = (value: Uint8Array) => String(value).replace(/^([^\n]*)\n$/, "$1");
  const fits = (entry: Entry): boolean => {
    try {
      return writeKeyFile([entry], "env").length > 0;
    } catch (error) {
      assert.ok(error instanceof KeyFileError);
      return false;
    }
  };
  const property = fc.property(entriesOf(names, values), (all) => {
    const byName = new Map(all.filter(fits).map((entry) => [variablesOf([entry])[0]!.name, entry]));
    const entries = all.filter((entry) => [...byName.values()].includes(entry));
    const file = assertRoundTrip(entries, "env");
    // A key that is spelled like TF_VAR_region also sets the variable of exactly that name.
    const exact = entries.filter(({ name }) => /^B[B1]*_\w*$/.test(String(name)));
    const expected = Object.fromEntries([
      ...[...byName].map(([name, { value }]) => [name, variableOf(value)]),
      ...exact.map(({ name, value }) => [String(name), variableOf(value)]),
    ]);
    assert.deepEqual({ ...parseEnv(file) }, expected);
    const script = `${file}printf '%s\\0' '' ${Object.keys(expected)
      .map((name) => `"$${name}"`)
      .join(" ")}`;
    const shown = execFileSync("/bin/sh", ["-ec", script], { encoding: "utf8" });
    assert.deepEqual(shown.split("\0").slice(1, -1), Object.values(expected));
  });
  await fc.assert(property, { numRuns: RUNS.numRuns / 4 });
});

test("watchConfig sees the object that was imported", async () => {
  const name = fc.constantFrom("a", "b.c", "__proto__", "1");
  const scalar = fc.oneof(
    fc.integer(),
    fc.boolean(),
    fc.constantFrom(null, "", "no", "007", "a/b"),
  );
  const { object } = fc.letrec((tie) => ({
    value: fc.oneof(
      { maxDepth: 3 },
      scalar,
      tie("object"),
      fc.array(tie("value"), { maxLength: 3 }),
    ),
    object: fc.dictionary(name, tie("value"), { noNullPrototype: true }),
  }));
  const anything = {
    "~standard": { version: 1, vendor: "", validate: (value: unknown) => ({ value }) },
  } as const;
  const property = fc.property(object, fc.constantFrom("json", "yaml"), async (given, format) => {
    const leaves = readKeyFile(Buffer.from(JSON.stringify(given)), format).map(
      (entry) => [String(entry.name), leafOf(String(entry.name), String(entry.value))] as const,
    );
    assert.deepEqual(await validate("", treeOf("", new Map(leaves)).tree, anything), given);
  });
  await fc.assert(property, RUNS);
});

test("any file is read, or refused with its place", async () => {
  const pieces = [
    ...PIECES,
    "a: ",
    "- ",
    "? ",
    "&a ",
    "*a",
    "!!set ",
    "!!omap ",
    "!!binary ",
    '{"a":',
  ];
  const property = fc.property(
    textOf(pieces, 12),
    fc.constantFrom(...KEY_FILE_FORMATS),
    (file, format) => {
      try {
        readKeyFile(Buffer.from(file), format);
      } catch (error) {
        assert.match((error as Error).message, /^line \d+, column \d+: \P{Cc}+$/u);
      }
    },
  );
  await fc.assert(property, { numRuns: RUNS.numRuns * 4 });
});

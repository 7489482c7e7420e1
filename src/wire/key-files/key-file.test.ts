import assert from "node:assert/strict";
import { test } from "node:test";
import { type Entry, formatOfName, type KeyFileFormat, writeKeyFile } from "./index.ts";
import { readKeyFile } from "./testkit.ts";
import { variablesOf } from "./index.ts";

type Texts = Readonly<Record<string, string>>;

function read(file: string | Uint8Array, format?: KeyFileFormat): Texts {
  const entries = readKeyFile(Buffer.from(file), format);
  return Object.fromEntries(entries.map(({ name, value }) => [String(name), String(value)]));
}

function entriesOf(texts: Texts): Entry[] {
  const bytes = (text: string) => Buffer.from(text, "latin1");
  return Object.entries(texts).map(([name, value]) => ({ name: bytes(name), value: bytes(value) }));
}

const written = (texts: Texts, format: KeyFileFormat): string =>
  writeKeyFile(entriesOf(texts), format).join("\n");

test("values stay as they are typed", () => {
  for (const value of ["1.10", "007", "no", "0x1F", "1e3", "null", "12:30", "9007199254740993"]) {
    assert.deepEqual(read(`a: ${value}`, "yaml"), { a: value });
    assert.deepEqual(read(`a=${value}`, "env"), { a: value });
  }
  for (const value of ["1.10", "-0", "1E400", "null", "123456789012345678901234567890"])
    assert.deepEqual(read(`{"a": ${value}, "b": [ ${value} ]}`), { a: value, b: `[${value}]` });
});

test("maps nest with slashes, and a list or an empty map is one value in JSON", () => {
  const yaml = `
db: {host: db1, pool: {max: 8}, options: {}, password: }
ports:
  - 1.10
  - "80"
  - !!str 81
  - 007
  - {b: no, a: true, 1: }
`;
  assert.deepEqual(read(yaml), {
    "db/host": "db1",
    "db/pool/max": "8",
    "db/options": "{}",
    "db/password": "",
    ports: '[1.10,"80","81","007",{"b":"no","a":true,"1":null}]',
  });
});

test("aliases and merge keys are followed, and own members win", () => {
  const yaml = `
a: &a {x: 1, y: 1}
b: &b {y: 2, z: 2}
c: {x: 3, <<: [*a, *b], "<<": *b}
---
`;
  const merged = Object.entries(read(yaml)).filter(([key]) => key.startsWith("c/"));
  assert.equal(merged.join(" "), "c/<</y,2 c/<</z,2 c/x,3 c/y,1 c/z,2");
});

test(".env is read as people write it, and nothing in it is expanded", () => {
  const file = String.raw`
# A comment
export A=plain words  # another
  B = 'single $A \n' # a third
C="double\n\"\$\\\d
second line"
D=
E= # nothing
F=#fff
G=$(date)$A#1
`;
  assert.deepEqual(read(file), {
    A: "plain words",
    B: "single $A \\n",
    C: 'double\n"$\\\\d\nsecond line',
    D: "",
    E: "",
    F: "#fff",
    G: "$(date)$A#1",
  });
});

test("byte order marks, UTF-16, tabs and any line ends change nothing", () => {
  const files = ['{\n\t"a":\t"é\\nb"\n}\n', "a:\t|-\n  é\n  b\n", "\ta\t=\t'é\nb'\t\n"];
  for (const file of files.flatMap((text) =>
    ["\n", "\r\n", "\r"].map((end) => text.replaceAll("\n", end)),
  )) {
    const little = () => Buffer.from(`\uFEFF${file}`, "utf16le");
    for (const saved of [file, `\uFEFF${file}`, little(), little().swap16()])
      assert.deepEqual(read(saved), { a: "é\nb" }, JSON.stringify(file));
  }
});

const BOMB = Array.from("bcdefghij", (name, i) => {
  return `${name}: &${name} [${Array(10).fill(`*${"abcdefghi"[i]}`)}]\n`;
}).join("");

const BAD_FILES: readonly (readonly [KeyFileFormat, file: string | Uint8Array, error: string])[] = [
  ["json", '{"a": 1,\n "a": {"b": 1}}', 'line 2, column 2: "a" is set in line 1 already'],
  ["json", '{"a/b": 1,\n"a": {"b": 1}}', 'line 2, column 7: "a/b" is set in line 1 already'],
  ["json", '{"a": 1,}', "line 1, column 8: JSON allows no comma after the last item: remove it"],
  [
    "json",
    '{"a": [1,\n]}',
    "line 1, column 9: JSON allows no comma after the last item: remove it",
  ],
  ["json", '{"a": 1 // b\n}', "line 1, column 9: expected a comma or }; JSON has no comments"],
  ["json", '{"a": 007}', "line 1, column 7: a number of JSON cannot begin with 0"],
  ["json", '{"😀": "C:\\dir"}', "line 1, column 10: unknown escape"],
  ["json", '{"a": "\\udc80"}', "line 1, column 7: an escape is half a surrogate pair"],
  ["json", '{"a": {"b": 1}', "line 1, column 15: expected a comma or }, but the file ends"],
  ["json", "{}\n{}", "line 2, column 1: expected the end of the file"],
  ["json", '{"a": NaN}', "line 1, column 7: JSON has no NaN or Infinity"],
  ["json", "```json\n{}\n```", "line 1, column 1: remove the code fence of Markdown"],
  ["yaml", "```yaml\na: 1\n```", "line 1, column 1: remove the code fence of Markdown"],
  ["json", "[1]", "line 1, column 1: expected a map"],
  ["json", "[".repeat(100_000), "line 1, column 102: maps and lists nest more than 100 deep"],
  ["yaml", "a: 1\nb: 2\na: 3", 'line 3, column 1: "a" is set in line 1 already'],
  ["yaml", "a: 1\n---\nb: 2", "line 2, column 1: a second document"],
  ["yaml", "a:\n\tb: 1", "line 2, column 1: Tabs are not allowed as indentation"],
  ["yaml", "a: !vault x", "line 1, column 11: the tag is unknown"],
  ["yaml", "a: {{ .Values.a }}", "line 1, column 5: a name must be a string"],
  ["yaml", "a: &a [*a]", "line 1, column 8: no anchor of this name"],
  ["yaml", "a: {<<: 1}", "line 1, column 5: << merges only maps"],
  ["yaml", "a: [!!binary /w==]", "line 1, column 14: a list is stored as JSON"],
  ["yaml", `a: &a x\n${BOMB}`, "line 7, column 29: the aliases expand to more than 1000000"],
  ["yaml", `a: ${"[".repeat(200)}${"]".repeat(200)}`, "line 1, column 104: maps and lists nest"],
  ["env", "A=1\nexport A=2", 'line 2, column 1: "A" is set in line 1 already'],
  ["env", "# quord-key: a\nA=1\na=2", 'line 3, column 1: "a" is set in line 2 already'],
  ["env", "A=1\nB", "line 2, column 2: expected NAME=VALUE"],
  ["env", 'A="1\nB=2', "line 1, column 3: the quote is not closed"],
  ["env", "A='it's'", "line 1, column 7: text follows the closing quote"],
  ["env", "# quord-key: a/b\nC=1", "line 2, column 1: the quord-key comment above belongs"],
  ["env", Buffer.from("A=1\nB=é", "latin1"), "line 2, column 3: the file is not in UTF-8"],
  ["env", Buffer.from("A=1", "utf16le"), "line 1, column 2: a NUL byte, as in UTF-16"],
];

test("a bad file is refused with its line and column", () => {
  for (const [format, file, error] of BAD_FILES) {
    assert.throws(
      () => read(file, format),
      ({ message }: Error) => (assert.equal(message.slice(0, error.length), error), true),
      error,
    );
  }
});

/** `~` stands for the no-break space. */
const PASTED: Readonly<Record<KeyFileFormat, readonly string[]>> = {
  yaml: [
    "a:\n~ b: 1",
    "a:\n  ~- b",
    "a: 1\n~\nb: 2",
    "a: |\n~ text",
    "a:~1",
    "a: 1\nb.c/d:~2",
    "a:\n  b:~1",
    "a:~\n  b: 1",
    "a: ~\n  b: 1",
    "a:\n  -~b",
    "a:\n  - b:~1",
    '"a: b":~1',
    'a: "b"~',
    "a: {b:~1}",
    "a: [b,~c]",
    "a: b~# c",
    'a: ~"b"',
    "a: &b~c",
  ],
  env: ["A=1\n~B=2", "export~A=1", "A~=1", "A=~'b'", "A='b'~# c", "A=b~# c", "A=é#b~# c", "~\nA=1"],
  json: ['{\n~"a": 1}', '{"a":~1}', '{"a": 1}~'],
};

test("a no-break space in place of a space is named, with its place", () => {
  for (const format of ["yaml", "env", "json"] as const) {
    for (const file of PASTED[format]) {
      const lines = file.split("~")[0]!.split("\n");
      const place = `line ${lines.length}, column ${lines.at(-1)!.length + 1}`;
      const message = `${place}: a no-break space (U+00A0) is used in place of a space`;
      assert.throws(() => read(file.replace("~", "\u00a0"), format), { message }, file);
    }
  }
  assert.throws(() => read("a:\u202f1", "yaml"), /column 3: a no-break space \(U\+202F\)/);
});

test("an invisible character before a name is refused, as where two files were joined", () => {
  for (const [format, file] of [
    ["yaml", "a: 1\n~b: 2"],
    ["env", "A=1\n~B=2"],
  ] as const) {
    for (const code of ["FEFF", "200B"]) {
      const message = `line 2, column 1: an invisible character (U+${code}) does not belong here`;
      const text = file.replace("~", String.fromCharCode(parseInt(code, 16)));
      assert.throws(() => read(text, format), { message });
    }
  }
});

test("a no-break space within a value or a comment stays", () => {
  const texts = { a: "5~km", b: "Note:~x", c: "~x", d: "x\n~y\nk:~v\n", e: "x ~y", f: "~1" };
  const file = `# k:~v\na: 5~km\nb: Note:~x\nc: "~x"\nd: |\n  x\n  ~y\n  k:~v\ne: 'x\n  ~y'\nf: ~1`;
  const pasted = (text: string): string => text.replaceAll("~", "\u00a0");
  const expected: Texts = JSON.parse(pasted(JSON.stringify(texts)));
  assert.deepEqual(read(pasted(file), "yaml"), expected);
  const entries = readKeyFile(Buffer.from(pasted(file)), "yaml");
  for (const format of ["yaml", "env", "json"] as const)
    assert.deepEqual(read(writeKeyFile(entries, format).join("\n"), format), expected);
});

test("a small file cannot stand for huge keys, and no export is such a file", () => {
  const folder = "k".repeat(5000);
  const names = Array.from({ length: 2000 }, (_, i) => `n${i}`);
  assert.throws(() => read(`{"${folder}": {${names.map((name) => `"${name}":1`)}}}`), /64 times/);
  const texts = Object.fromEntries(names.slice(0, 1200).map((name) => [`${folder}/${name}`, "1"]));
  assert.deepEqual(read(written(texts, "json")), texts);
});

test("YAML whose first name has a = is not taken for .env", () => {
  assert.deepEqual(read(written({ "a=b": "c" }, "yaml")), { "a=b": "c" });
});

test("a file of nothing, or of comments, has no keys", () => {
  for (const file of ["", "\n", "# a\n", "---\n", "{}"]) assert.deepEqual(read(file), {});
});

test("a file's name shows its format", () => {
  const names = ["a.json", "A.YML", "env.yaml", ".env", ".env.local", "prod.env", "a.toml", "envy"];
  assert.equal(names.map(formatOfName).join(), "json,yaml,yaml,env,env,env,,");
  assert.equal(formatOfName("env.properties"), undefined);
});

test("YAML nests what it can, and quotes what other readers would change", () => {
  const texts = {
    "/root//x": "no",
    a: "8",
    "a/b/c": "1.10",
    "d/": "[1,2]",
    pem: "one\ntwo\n",
    raw: "\xff",
    red: "\x1b[31m",
  };
  assert.equal(
    written(texts, "yaml"),
    String.raw`/root:
  /x: "no"
a: 8
a/b:
  c: "1.10"
d:
  "": [1,2]
pem: |
  one
  two
raw: !!binary /w==
red: "\u001b[31m"`,
  );
});

test(".env names the key of each variable that is called otherwise", () => {
  assert.equal(
    written({ A: "$(id)", "db/max-size": "it's" }, "env"),
    `A='$(id)'\n# quord-key: db/max-size\nDB_MAX_SIZE="it's"`,
  );
});

const BAD_KEYS: readonly (readonly [KeyFileFormat, Texts, error: RegExp])[] = [
  ["json", { a: "", b: "\xff" }, /^the key "b" or its value is not UTF-8/],
  ["env", { "a/b": "", a_b: "" }, /^the key "a_b" and the key "a\/b" both set A_B$/],
  ["env", { "ld/preload": "" }, /^the key "ld\/preload" would set LD_PRELOAD/],
  ["env", { random: "a[$(id)]" }, /^the key "random" would set RANDOM/],
  ["env", { lines: "path[$(id)]" }, /^the key "lines" would set LINES/],
  ["env", { "a;id": "" }, /^the key "a;id" makes no variable/],
  ["env", { "": "a" }, /^the key "" makes no variable/],
  ["env", { a: "\0" }, /^the key "a" has a NUL byte/],
  ["env", { a: "\xff" }, /^the key "a" has a value that is not UTF-8/],
  ["env", { a: "b\r\nc" }, /^the key "a" has a value with a control character/],
  ["env", { a: "b\\" }, /^the key "a" has a value with a backslash at its end/],
  ["env", { a: "'$b'" }, /^the key "a" has a value with ' and one of/],
];

test("a key that a format cannot hold is named", () => {
  for (const [format, texts, message] of BAD_KEYS)
    assert.throws(() => written(texts, format), { message });
});

test("a list of allowed names leaves the others out, and allows PATH only in full", () => {
  const entries = entriesOf({ "db/port": "1", "not a name": "\0", path: "/bin" });
  const names = (allowed: string[]) => variablesOf(entries, { allowed }).map(({ name }) => name);
  assert.deepEqual(names(["DB_*"]), ["DB_PORT"]);
  assert.deepEqual(names(["DB_*", "PATH"]), ["DB_PORT", "PATH"]);
  assert.throws(() => names(["P*"]), /would set PATH/);
});

test("folder markers are left out only where other keys are refused", () => {
  const markers = { "": "", "/": "", "2024/": "", path: "", "path/": "", "path/to": "" };
  const keys = { ...markers, "path-b": "", "path/to/a": "1", pa: "", db: "2", "db/": "" };
  const names = variablesOf(entriesOf(keys)).map(({ name }) => name);
  assert.deepEqual(names, ["PATH_TO", "PATH_B", "PATH_TO_A", "PA", "DB"]);
  assert.deepEqual(read(written(keys, "json")), keys);
});

test("each spelling of null is stored as null, also in a list", () => {
  for (const word of ["null", "~", "Null", "NULL"]) {
    const file = `{a: ${word}, b: [${word}], c: "${word}", d: !!str ${word}, ${word}: e}`;
    assert.deepEqual(read(file, "yaml"), { a: "null", b: "[null]", c: word, d: word, [word]: "e" });
    assert.deepEqual(read(`a=${word}`, "env"), { a: word });
  }
});

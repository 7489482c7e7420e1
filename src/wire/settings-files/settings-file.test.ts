import assert from "node:assert/strict";
import { test } from "node:test";
import { type ImportFormat, KeyFileError } from "../key-files/index.ts";
import { read } from "./testkit.ts";

const READINGS: readonly (readonly [ImportFormat, string, ...string[]])[] = [
  ["properties", "! x\n# y\ndb.host:a\nb  1.10 \nc", "b=1.10 ", "c=", "db.host=a"],
  ["properties", 'a = "x" # y;z\n__proto__=1', "__proto__=1", 'a="x" # y;z'],
  ["properties", "a\\ b=1,\\\n  2\nc=\\u00e9é\\ud83d\\ude00\\\\u", "a b=1,2", "c=éé😀\\u"],
  ["properties", "a=\\u00\\\n  e9\\\\\nb=1", "a=é\\", "b=1"],
  ["toml", "a=1.10\nb=9223372036854775807\nc=-inf", "a=1.10", "b=9223372036854775807", "c=-inf"],
  ["toml", "a=[1_000,0xff,+1_0.50,1e400,nan,true]", 'a=[1000,255,10.50,1e400,"nan",true]'],
  ["toml", "a=1979-05-27 07:32:00.123456789-07:00", "a=1979-05-27 07:32:00.123456789-07:00"],
  ["toml", '[a.b]\n"c.d"={e=1}\n[a]\nf.g="#" # x\n[h]', "a/b/c.d/e=1", "a/f/g=#", "h={}"],
  ["toml", "[[a]]\nb=1\n[[a]]\n[[a.c]]\n[a.c.0]", 'a=[{"b":1},{"c":[{"0":{}}]}]'],
  ["toml", "[__proto__]\n0='''\nx\\\ny'''", "__proto__/0=x\\\ny"],
  ["ini", "a=007\n; x\n[b.c] # y\nD: 1.10\nskip-it\n[e]", "a=007", "b.c/D=1.10", "b.c/skip-it="],
  ["ini", "a=x;y#z\nb=\\\\host\\new\nc=#fff", "a=x;y#z", "b=\\\\host\\new", "c=#fff"],
  ["ini", `a=" x ; y" ; z\nb='1.10'`, "a= x ; y", "b=1.10"],
  ["ini", "[s]\n\ta=x\n\t  y\n\n# z\n\t  w\n\n\tb=", "s/a=x\ny\n\nw", "s/b="],
  ["ini", "a:http://b/?c=1\nc: x=y\nd:2", "a=http://b/?c=1", "c=x=y", "d=2"],
  ["ini", 'a[]=1\nb="C:\\" ; x\na []="y"\n[s]\na []=z', 'a=["1","y"]', "b=C:\\", 's/a=["z"]'],
  ["ini", "[__proto__]\na=1\n[b]\n[__proto__]\nc=2", "__proto__/a=1", "__proto__/c=2"],
];

test("values keep their meaning, also with the line ends and encodings of Windows", () => {
  for (const [format, text, ...expected] of READINGS) {
    const windows = `\uFEFF${text.replaceAll("\n", "\r\n")}`;
    for (const file of [text, windows, Buffer.from(windows, "utf16le")])
      assert.deepEqual(read({ format }, file), expected);
  }
});

test("what other programs read differently is reported with its line", () => {
  for (const [format, file, expected] of [
    ["properties", "a=1\na=2", /^a=2,line 2, .* set again/],
    ["ini", "a=1 ; x", /^a=1 ; x,line 1, .* --inline-comments/],
    ["ini", "a=1\n b=2", /^a=1\nb=2,line 2, .* indented/],
    ["ini", 'a="x\\" ; y"', /^a="x\\" ; y",line 1, .* quotes/],
    ["ini", 'a="x\nb=y"', /^a="x,b=y",line 1, .* quotes/],
    ["ini", 'a="x";y', /^a="x";y,line 1, .* quotes/],
    ["ini", "a=x \\\nb=2", /^a=x \\,b=2,line 1, .* backslash/],
    ["ini", "a='x\\' ; y'", /^a='x\\' ; y',line 1, .* quotes/],
    ["ini", "a:YQ==", /^a:YQ==,line 1, .* colon/],
    ["properties", "a=1\n".repeat(30), /counts,line 12, column 1: more warnings[^:]*$/],
  ] as const)
    assert.match(read({ format }, file).join(), expected);
});

test("a wrong file is refused with the cause", () => {
  for (const [format, file, cause] of [
    ["properties", "a=C:\\users", /^line 1, column 5: \\u needs four/],
    ["properties", "a=\\ud800", /half a surrogate/],
    ["properties", "a\u00a0= 1", /no-break space/],
    ["properties", "\\\n# x", /continues nothing/],
    ["toml", "a=1\na=2", /^line 2, column 1: .* multiple times/],
    ["toml", '"a/b"=1\na.b=2', /"a\/b" is set in line 1/],
    ["toml", `a=${"[".repeat(20_000)}${"]".repeat(20_000)}`, /deep/],
    ["ini", "[s]\na=1\na=2", /^line 3, column 1: "s\/a" is set in line 2/],
    ["ini", "a=1\na[]=2", /"a" is set in line 1/],
    ["ini", "[s\na=1", /expected \[SECTION]/],
    ["ini", `[${"s".repeat(1001)}]`, /section may have 1000/],
    ["ini", "two words", /expected NAME = VALUE/],
    ["toml", "host = db1", /text needs quotes/],
    ["toml", "host = 10.0.0.1", /text needs quotes/],
    ["toml", "wait = 30s", /text needs quotes/],
    ["toml", "dir = /var/lib", /text needs quotes/],
    ["toml", 'hosts = ["a", b]', /text needs quotes/],
    ["toml", 'a = "\\q"', /escape sequence$/],
    ["ini", Buffer.from("a=é", "latin1"), /not in UTF-8/],
  ] as const) {
    assert.throws(
      () => read({ format }, file),
      (error) => error instanceof KeyFileError && cause.test(error.message),
    );
  }
});

test("a setting of .properties that is not in UTF-8 needs --encoding, even with --force", () => {
  for (const [encoding, bytes, text] of [
    ["latin1", "gr\xfc\xdf", "grüß"],
    ["windows-1252", "\x80", "€"],
    ["iso-8859-2", "\xb3\xf3d\xbc", "łódź"],
    ["windows-1251", "\xec\xe8\xf0", "мир"],
    ["gbk", "\xd6\xd0\xce\xc4", "中文"],
    // The second bytes are a no-break space and a backslash in Latin-1.
    ["shift_jis", "\x82\xa0", "あ"],
    ["shift_jis", "\x95\\user", "表user"],
  ] as const) {
    const file = Buffer.from(`a=1\n${bytes}=${bytes}`, "latin1");
    assert.throws(() => read({ format: "properties" }, file), /line 2, .* UTF-8: .* --encoding=/);
    assert.deepEqual(read({ format: "properties", encoding }, file), ["a=1", `${text}=${text}`]);
  }
});

test("the comments of .properties can be in any encoding", () => {
  const file = Buffer.from("# gr\xfc\xdf\na=\\u00e9\n! \x95\\\nb=1", "latin1");
  assert.deepEqual(read({ format: "properties" }, file), ["a=é", "b=1"]);
  const mixed = Buffer.concat([file, Buffer.from("\nc=grüß")]);
  assert.throws(() => read({ format: "properties" }, mixed), /only comments .* remove them/);
});

test("a file that programs read differently is refused with the flag that lets it in", () => {
  for (const [format, file, flag, options, ...expected] of [
    ["ini", "a=x\nb=1\na=\na=y", /=list/, { repeated: "list" }, 'a=["x","","y"]', "b=1"],
    ["ini", "[s]\na=1\n[s]\na=2\nb[]=3", /=last/, { repeated: "last" }, "s/a=2", 's/b=["3"]'],
    ["env", "# quord-key: a\nA=1\nA=2", /--repeated=last/, { repeated: "last" }, "a=2"],
    ["env", "A=1\nA=2\nB=3", /--repeated/, { repeated: "list" }, 'A=["1","2"]', "B=3"],
    ["ini", "a=1\n!includedir C:/d", /--skip-directives/, { skipsDirectives: true }, "a=1"],
    ["ini", "%include a\n.include = b", /--skip-dir/, { skipsDirectives: true }, ".include=b"],
    ["ini", "a=x \\\n-y z", /=backslash/, { continuation: "backslash" }, "a=x -y z"],
    ["ini", "quick # x", /--inline-comments/, { hasInlineComments: true }, "quick="],
    ["yaml", "a: 1\n---\na: 2", /--document/, { document: 2 }, "a=2"],
    ["yaml", "a: 1\n---\na: 2", /--profile/, { profiles: ["default"] }, "a=2"],
  ] as const) {
    assert.throws(() => read({ format }, file), flag);
    assert.deepEqual(read({ format, ...options }, file), expected);
  }
});

test("an inline comment begins after a blank, and outside quotes", () => {
  const file = `a=x;y ; z\nb=sh -c "x ; y" 'x # y' # z\nc=it's ; isn't\nd= ; z`;
  assert.deepEqual(read({ format: "ini", hasInlineComments: true }, file), [
    "a=x;y",
    `b=sh -c "x ; y" 'x # y'`,
    "c=it's",
    "d=",
  ]);
});

test("where backslashes continue values, indentation means nothing", () => {
  const file = "a=x\\\n# z\n  --y=1\n  b=x\\\\\nc=x \\\n\nd=x \\";
  assert.deepEqual(read({ format: "ini", continuation: "backslash" }, file), [
    "a=x --y=1",
    "b=x\\\\",
    "c=x",
    "d=x",
  ]);
});

test("profiles are refused where they would have no effect", () => {
  assert.throws(() => read({ profiles: ["a"] }, "a=1"), /--profile is for .* --format=properties/);
  assert.throws(() => read({ profiles: ["a"], document: 1 }, "a: 1"), /give one of them/);
});

test("one refusal names both flags for a file with a directive and a repeated name", () => {
  const file = "[mysqld]\nbinlog-do-db=a\nbinlog-do-db=b\n!includedir conf.d\n";
  assert.throws(() => read({ name: "my.cnf" }, file), /--skip-directives.*line 3.*--repeated/);
});

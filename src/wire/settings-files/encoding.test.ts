import assert from "node:assert/strict";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { read } from "./testkit.ts";

const bytesOf = (text: string): Buffer => Buffer.from(text, "latin1");
/** 上海乗 in GBK. Its last byte is also a backslash. */
const GBK = "\xc9\xcf\xba\xa3\x81\x5c";

test("a file in GBK is told its flag, and is then read in each format", () => {
  for (const [name, text] of [
    ["a.json", `{"a": "${GBK}"}`],
    ["a.yaml", `a: ${GBK}`],
    ["a.toml", `a="${GBK}"`],
    ...["a.env", "a.ini", "a.properties", ""].map((other) => [other, `a=${GBK}\n`] as const),
  ] as const) {
    assert.throws(() => read({ name }, bytesOf(text)), /line 1, .* --encoding=gbk/);
    assert.deepEqual(read({ name, encoding: "gbk" }, bytesOf(text)), ["a=上海乗"]);
  }
});

test("a file in another encoding is refused, and is read once that is named", () => {
  for (const [encoding, file] of [
    ["windows-1252", bytesOf("A=Gr\xf6\xdfe \x80")],
    ["utf-16le", Buffer.from("A=Größe €", "utf16le")],
    ["utf-16be", Buffer.from("A=Größe €", "utf16le").swap16()],
  ] as const) {
    assert.throws(() => read({}, file), /name its encoding, .*; .*=properties$/);
    assert.deepEqual(read({ encoding }, file), ["A=Größe €"]);
  }
});

test("a wrong encoding is noticed where the bytes show it", () => {
  assert.throws(() => read({ encoding: "ansi" }, "A=1"), /"ansi" is unknown/);
  assert.throws(() => read({ encoding: "gbk" }, bytesOf("A=\xc9")), /line 1, .* not in GBK/);
  assert.match(read({ encoding: "gbk" }, "A=上海").join(), /also valid UTF-8/);
  assert.match(read({ encoding: "latin1" }, "A=\x1b[1mGröße").join(), /also valid UTF-8/);
  assert.deepEqual(read({ encoding: "gbk" }, "\uFEFFA=上海"), ["A=上海"]);
});

test("a letter of another code page is not stored as a control character", () => {
  // "ü" of DOS, and "š" of windows-1250.
  assert.throws(() => read({ encoding: "latin1" }, bytesOf("A=\x81")), /column 3: .* another/);
  assert.throws(() => read({ encoding: "latin2" }, bytesOf("A=\x9a")), /column 3: .* another/);
  assert.deepEqual(read({ encoding: "utf-8" }, "A=a\x9ab"), ["A=a\x9ab"]);
});

test("--encoding is not advised for a file with a byte order mark, which overrides it", () => {
  const file = bytesOf("\xef\xbb\xbf# \xfc\na=1");
  for (const options of [{}, { name: "a.ini" }, { name: "a.properties", encoding: "latin1" }])
    assert.throws(() => read(options, file), /line 1, column 3: .*; save the file as UTF-8$/);
});

test("the encodings of East Asia are read as iconv reads them, with their extensions", () => {
  for (const [encoding, bytes, text] of [
    ["euc-kr", "\xb9\xe6\x8c\x63", "방똠"],
    ["windows-949", "\xc1\x64", "햏"],
    ["big5", "\xa4\xa4\x9d\xef", "中嘅"],
    ["iso-2022-jp", "\x1b$BF|K\\\x1b(B", "日本"],
    ["gb18030", "a\x81\x30\x83\x36b", "a\x9ab"],
  ] as const)
    assert.deepEqual(read({ name: ".env", encoding }, bytesOf(`A=${bytes}`)), [`A=${text}`]);
  const cut = bytesOf("A=\x8c\x63\nB=\x8c");
  assert.throws(() => read({ encoding: "euc-kr" }, cut), /line 2, column 3: .* not in EUC-KR/);
});

test("an archive is refused for what it is, whatever its name or format", () => {
  for (const options of [{}, { name: "a.zip" }, { format: "properties" }] as const) {
    assert.throws(() => read(options, "PK\x03\x04\x14\0"), /zip archive: unpack/);
    assert.throws(() => read(options, gzipSync("A=1")), /gzip: unpack .* "consul kv export"/);
  }
});

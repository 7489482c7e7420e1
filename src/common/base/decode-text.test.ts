import assert from "node:assert/strict";
import { test } from "node:test";
import { decodeText } from "./decode-text.ts";

const utf16 = (text: string) => Buffer.from(text, "utf16le");
const latin1 = (text: string) => Buffer.from(text, "latin1");

test("a file is in UTF-8, in UTF-16 with a mark, or in the named encoding", () => {
  const text = "grün €\r\n\ufffd😀";
  const marked = `\ufeff${text}`;
  for (const file of [
    Buffer.from(text),
    Buffer.from(marked),
    utf16(marked),
    utf16(marked).swap16(),
  ])
    assert.equal(decodeText(file), text);
  assert.equal(decodeText(latin1("gr\xfcn \x80"), { encoding: "windows-1252" }), "grün €");
});

test("other bytes are refused with the file and the place, and without the content", () => {
  for (const [bytes, problem] of [
    [latin1("a\r\nb\rc\ngr\xfcn"), "line 4, column 3: the file is not in UTF-8"],
    [latin1("\xef\xbf\xbd\nab\xfc"), "line 1, column 1: the file is not in UTF-8"],
    [latin1("\xef\xbb\xbfa\xe2\x82b"), "line 1, column 2: the file is not in UTF-8"],
    [Buffer.from("😀ü").subarray(0, -1), "line 1, column 2: the file is not in UTF-8"],
    [utf16("\ufeffa\n\ud800b"), "line 2, column 1: the file is not in UTF-16LE"],
    [utf16("ab"), "line 1, column 2: a NUL byte, as in UTF-16 without a byte order mark"],
  ] as const) {
    const message = `secret: ${problem}; save the file as UTF-8`;
    assert.throws(() => decodeText(bytes, { file: "secret" }), { message });
  }
});

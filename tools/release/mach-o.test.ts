import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { read64, write64 } from "./binary.ts";
import { signAdHoc } from "./mach-o.ts";

/** The offsets of the load commands. */
const [TEXT, LINK_EDIT, SIGNATURE] = [32, 104, 176];

/** An executable whose __TEXT has two pages, and whose __LINKEDIT has a part of a third. */
function unsigned(): Buffer {
  const file = Buffer.alloc(9001).fill("code ", 1000);
  file.writeUInt32LE(0xfeedfacf);
  file.writeUInt32LE(2, 16);
  file.writeUInt32LE(SIGNATURE - TEXT, 20);
  for (const [at, name, offset, size] of [
    [TEXT, "__TEXT", 0, 8192],
    [LINK_EDIT, "__LINKEDIT", 8192, 809],
  ] as const) {
    file.writeUInt32LE(0x19, at);
    file.writeUInt32LE(72, at + 4);
    file.write(name, at + 8);
    write64(file, at + 40, offset);
    write64(file, at + 48, size);
  }
  return file;
}

test("the signature ends __LINKEDIT, and has the hash of each page before it", () => {
  const file = signAdHoc(unsigned(), "quord");
  const start = file.readUInt32LE(SIGNATURE + 8);
  assert.equal(start + file.readUInt32LE(SIGNATURE + 12), file.length);
  assert.equal(8192 + read64(file, LINK_EDIT + 48), file.length);
  const directory = file.subarray(start + file.readUInt32BE(start + 16));
  const hashes = [0, 4096, 8192].map((at) =>
    createHash("sha256")
      .update(file.subarray(at, Math.min(at + 4096, start)))
      .digest(),
  );
  const stored = directory.subarray(directory.readUInt32BE(16), directory.readUInt32BE(4));
  assert.deepEqual(stored, Buffer.concat(hashes));
  assert.equal(directory.indexOf("quord\0"), directory.readUInt32BE(20));
});

test("a file is refused if it is no Mach-O file, is signed, or has no room in its header", () => {
  assert.throws(() => signAdHoc(Buffer.alloc(64), "quord"), /not a 64-bit Mach-O/);
  assert.throws(() => signAdHoc(signAdHoc(unsigned(), "quord"), "quord"), /signed already/);
  assert.throws(() => signAdHoc(unsigned().fill(1, SIGNATURE), "quord"), /no room/);
});

import assert from "node:assert/strict";
import { existsSync, readdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { freshDir } from "../../../test/lib/processes.ts";
import { openStore } from "./open.ts";
import type { ObjectStore } from "./store.ts";

const open = (url: string): ObjectStore => openStore(url, { flags: {}, env: {} });
const bodyOf = (content: string) => Readable.from([Buffer.from(content)]);

async function namesIn(store: ObjectStore, prefix = ""): Promise<string[]> {
  const objects = await Readable.from(store.list(prefix)).toArray();
  return objects.map(({ name, bytes }) => `${name} ${bytes}`).toSorted();
}

test("objects are private, listed by prefix, and deleted below folders (k3s#10292)", async () => {
  const dir = join(freshDir(), "new folder");
  const store = open(`file://${encodeURI(dir)}`);
  assert.deepEqual(await namesIn(store), []);
  for (const name of ["a/b/one", "a/two", "ab"]) await store.put(name, bodyOf(name));
  assert.deepEqual(await namesIn(store, "a/"), ["a/b/one 7", "a/two 5"]);
  assert.deepEqual(await namesIn(store, "a/b/o"), ["a/b/one 7"]);
  assert.equal(await text(store.get("a/b/one")), "a/b/one");
  assert.deepEqual([await store.sizeOf("a/two"), await store.sizeOf("a/t")], [5, undefined]);
  assert.equal(statSync(join(dir, "ab")).mode & 0o077, 0);
  await store.delete(["a/b/one", "a/two", "never"]);
  assert.deepEqual(readdirSync(dir), ["ab"]);
  await assert.rejects(text(store.get("a/two")), { problem: "missing" });
});

test("nobody sees a part of an object, and a failure leaves nothing", async () => {
  const dir = freshDir();
  const store = open(dir);
  async function* breaking(): AsyncIterable<Uint8Array> {
    yield Buffer.from("half");
    assert.deepEqual([await namesIn(store), readdirSync(dir).length], [[], 1]);
    throw new Error("gone");
  }
  await assert.rejects(store.put("one", breaking()), { message: "gone" });
  assert.deepEqual(readdirSync(dir), []);
});

test("a sweep removes only old remains of uploads", async () => {
  const dir = freshDir();
  const [store, remains] = [open(dir), join(dir, "one.123.unfinished")];
  await store.put("one", bodyOf("kept"));
  writeFileSync(remains, "");
  await store.sweep("", Date.now() - 3_600_000);
  assert.ok(existsSync(remains));
  await store.sweep("", Date.now() + 3_600_000);
  assert.deepEqual(readdirSync(dir), ["one"]);
});

test("a destination that is a file, or of an unknown kind, is refused", async () => {
  const file = join(freshDir(), "file");
  writeFileSync(file, "");
  await assert.rejects(open(file).put("a/b", bodyOf("")), /cannot write .*not a directory/);
  await assert.rejects(namesIn(open(file)), { problem: "refused" });
  for (const url of ["", "gs://bucket", "file://host/path", "s3:/bucket"]) {
    assert.throws(() => open(url), { problem: "refused" });
  }
});

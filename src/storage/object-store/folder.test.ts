import assert from "node:assert/strict";
import {
  existsSync,
  fstatSync,
  ftruncateSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { type FileHandle, open as openFile } from "node:fs/promises";
import { join } from "node:path";
import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { freshDir } from "../../../test/lib/processes.ts";
import { until } from "../../../test/lib/until.ts";
import { makePipe } from "../../common/files/testkit.ts";
import { lookAt } from "./mount.ts";
import { openStore } from "./open.ts";
import type { ObjectStore } from "./store.ts";

const open = (url: string): ObjectStore => openStore(url, { flags: {}, env: {} });
const bodyOf = (content: string) => Readable.from([Buffer.from(content)]);

async function namesIn(store: ObjectStore, prefix = "", after = ""): Promise<string[]> {
  const objects = await Readable.from(store.list(prefix, undefined, after)).toArray();
  return objects.map(({ name, bytes }) => `${name} ${bytes}`).toSorted();
}

test("objects are private, listed by prefix, and deleted below folders (k3s#10292)", async () => {
  const dir = join(freshDir(), "new folder");
  const store = open(`file://${encodeURI(dir)}`);
  assert.deepEqual(await namesIn(store), []);
  for (const name of ["a/b/one", "a/two", "ab"]) await store.put(name, bodyOf(name));
  assert.deepEqual(await namesIn(store, "a/"), ["a/b/one 7", "a/two 5"]);
  assert.deepEqual(await namesIn(store, "a/b/o"), ["a/b/one 7"]);
  assert.deepEqual(await namesIn(store, "", "a/b/one"), ["a/two 5", "ab 2"]);
  assert.deepEqual(await namesIn(store, "a/", "a-"), ["a/b/one 7", "a/two 5"]);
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

test("a destination that is a file is refused", async () => {
  const file = join(freshDir(), "file");
  writeFileSync(file, "");
  await assert.rejects(open(file).put("a/b", bodyOf("")), /cannot write .*not a directory/);
  await assert.rejects(namesIn(open(file)), { problem: "refused" });
});

test("while a share is away, every call fails and nothing is made below its mount point", async () => {
  const dir = freshDir();
  const [share, away] = [join(dir, "share"), join(dir, "away")];
  const store = open(join(share, "prod"));
  await store.put("a/one", bodyOf("1"));
  renameSync(share, away);
  mkdirSync(share);
  for (const call of [
    () => store.put("a/two", bodyOf("2")),
    () => text(store.get("a/one")),
    () => store.sizeOf("a/one"),
    () => namesIn(store),
    () => store.delete(["a/one"]),
  ]) {
    await assert.rejects(call, { problem: "unavailable", message: /prod has vanished/ });
  }
  assert.deepEqual(readdirSync(share), []);
  renameSync(away, share);
  await store.put("a/two", bodyOf("2"));
  assert.deepEqual(await namesIn(store), ["a/one 1", "a/two 1"]);
});

test("a mount point whose share has gone is not taken for the folder", async () => {
  const dir = freshDir();
  const status = await lookAt(dir, undefined);
  assert.equal(status.kind, "there");
  const folder = { dev: status.place.folder.dev + 1n, ino: 1n };
  assert.deepEqual(await lookAt(dir, { ...status.place, folder }), { kind: "unmounted" });
});

test("a folder that alone was removed is empty, and is made anew", async () => {
  const dir = join(freshDir(), "prod");
  const store = open(dir);
  await store.put("a/one", bodyOf("1"));
  rmSync(dir, { recursive: true });
  assert.deepEqual([await namesIn(store), await store.sizeOf("a/one")], [[], undefined]);
  await store.put("a/two", bodyOf("2"));
  assert.deepEqual(await namesIn(store), ["a/two 1"]);
});

/** Runs `instead` for each sync of a file or a directory. */
async function onSync(t: TestContext, instead: (fd: number) => unknown): Promise<void> {
  await using any = await openFile(import.meta.filename);
  t.mock.method(Object.getPrototypeOf(any), "sync", async function (this: FileHandle) {
    await instead(this.fd);
  });
}

test("a share need not sync folders, but a failed sync fails the upload (restic#3751)", async (t) => {
  let [code, failsForFiles] = ["", false];
  await onSync(t, (fd) => {
    if (!failsForFiles && !fstatSync(fd).isDirectory()) return;
    throw Object.assign(new Error(code), { code, syscall: "fsync" });
  });
  const put = () => open(join(freshDir(), "prod")).put("a/b", bodyOf("1"));
  for (code of ["EINVAL", "ENOTSUP", "ENOENT"]) await put();
  code = "EIO";
  await assert.rejects(put, /input\/output error/);
  [code, failsForFiles] = ["EINVAL", true];
  await assert.rejects(put, /invalid argument/);
});

test("a file that the file system has cut is not confirmed", async (t) => {
  await onSync(t, (fd) => fstatSync(fd).isFile() && ftruncateSync(fd, 1));
  await assert.rejects(open(freshDir()).put("one", bodyOf("123")), /has lost bytes/);
});

test("a share that hangs gives errors, holds few calls, and is used when it is back", async (t) => {
  const back = Promise.withResolvers<void>();
  let hanging = 0;
  await onSync(t, () => (hanging++, back.promise));
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const store = open(freshDir());
  const silent = { problem: "unavailable", message: /has not answered for 60000 ms/ };
  for (let calls = 1; calls <= 4; calls++) {
    const failing = assert.rejects(store.put("one", bodyOf("1")), silent);
    await until(() => hanging === calls);
    t.mock.timers.tick(60_000);
    await failing;
  }
  await assert.rejects(store.put("one", bodyOf("1")), silent);
  await assert.rejects(namesIn(store), silent);
  assert.equal(hanging, 4);
  back.resolve();
  await new Promise(setImmediate);
  await store.put("one", bodyOf("1"));
  assert.deepEqual(await namesIn(store), ["one 1"]);
});

test("a signal leaves a read that hangs", async () => {
  const [dir, controller] = [freshDir(), new AbortController()];
  // Nobody writes to the pipe, but it has a writer, so that its reader waits.
  await using _writer = await openFile(makePipe(join(dir, "one")), "r+");
  const reading = text(open(dir).get("one", controller.signal));
  controller.abort(new Error("stop"));
  await assert.rejects(reading, { message: "stop" });
  // A reader that opens the pipe only now would wait for a writer for ever.
  rmSync(join(dir, "one"));
});

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { api } from "../../wire/proto/index.ts";
import { TestServer } from "./testkit.ts";

const parent = mkdtempSync(join(tmpdir(), "quord-kv-server-"));
after(() => rmSync(parent, { recursive: true }));

const listeners = () =>
  process.eventNames().map((name) => [name, process.listenerCount(name)] as const);

test("two servers live in one process and leave the process as it is", async () => {
  const before = listeners();
  const first = await TestServer.start(join(parent, "first"));
  const second = await TestServer.start(join(parent, "second"));
  assert.equal(await first.put("a"), "done");
  assert.equal(first.member.state.store.currentRevision, 2);
  assert.equal(second.member.state.store.currentRevision, 1);
  await first.stop();
  assert.equal(await second.put("a"), "done");
  assert.deepEqual(listeners(), before);
  await second.stop();
});

test("a stop ends calls that wait for a lock", async () => {
  const server = await TestServer.start(join(parent, "lock"));
  const lock = () =>
    server.begin("/v3lockpb.Lock/Lock", [api.LockRequest, { name: Uint8Array.of(1) }]);
  assert.equal((await lock().over).code, 0);
  const waiting = lock();
  await server.put("a");
  assert.ok(waiting.isOpen);
  await server.stop();
  assert.equal((await waiting.over).message, "etcdserver: server stopped");
});

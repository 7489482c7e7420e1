/** What one caller of `/v1/` can cost the others. */
import assert from "node:assert/strict";
import { get, type IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { textToBytes } from "../../common/base/index.ts";
import { useVirtualTime } from "../../common/timers/testkit.ts";
import { kv } from "../../client/core/index.ts";
import { Tokens } from "./calls/credentials.ts";
import { HostQueues } from "./calls/host-queues.ts";
import { jsonList } from "./handlers/json.ts";
import { until } from "../../../test/lib/until.ts";
import { startFixture } from "../../../test/lib/clients/fixture.ts";
import { mount } from "./mount.testkit.ts";
import { ApiClient, SOCKETS_MEGABYTES } from "../../../test/lib/clients/api-client.ts";

function heapBytes(): number {
  setFlagsFromString("--expose-gc");
  runInNewContext("gc")();
  return process.memoryUsage().heapUsed;
}

test("a kept token answers no guess after a wrong one, and none from another host", async () => {
  const tokens = new Tokens();
  let signIns = 0;
  const ask = (peer: string, password: string) =>
    tokens.of({ name: "ann", password }, peer, async () => {
      signIns++;
      if (password !== "right") throw new Error("wrong");
      return "token";
    });
  await ask("home", "right");
  await assert.rejects(ask("abroad", "wrong"));
  await ask("home", "right");
  assert.equal(signIns, 2);
  await ask("abroad", "right");
  assert.equal(signIns, 3);
  await assert.rejects(ask("home", "wrong"));
  await ask("home", "right");
  assert.equal(signIns, 5);
});

test("the requests of one host wait for each other, also after a failure, and for no other host", async () => {
  const queues = new HostQueues();
  const first = Promise.withResolvers<void>();
  const begun: string[] = [];
  const failing = queues.run("home", () => first.promise);
  const second = queues.run("home", async () => begun.push("home"));
  await queues.run("abroad", async () => begun.push("abroad"));
  assert.deepEqual(begun, ["abroad"]);
  first.reject(new Error("gone"));
  await assert.rejects(failing, /gone/);
  assert.equal(await second, 2);
});

test("a long text becomes JSON in short pieces", () => {
  const item = { key: "a", value: "\x7f\0😀é".repeat(20_000), lease: undefined, version: 1 };
  const pieces = [...jsonList([item, item], (each) => each)];
  assert.ok(pieces.every(({ length }) => length < 64 * 1024));
  const sent = Buffer.concat(pieces.map(textToBytes)).toString();
  assert.deepEqual(JSON.parse(sent), JSON.parse(JSON.stringify([item, item])));
});

test("a page may end with a long key", async (t) => {
  const { server } = await startFixture(t);
  const api = new ApiClient(server.endpoints[0]!);
  const keys = ["é".repeat(3000), "ü"];
  for (const key of keys) await api.put(`keys/${encodeURIComponent(key)}`);
  assert.deepEqual((await api.pages("limit=1")).names, keys);
});

test("a transaction of many keys stays encoded while it waits for a reader", async (t) => {
  const { server, fixture } = await startFixture(t, { flags: ["--max-txn-ops=20000"] });
  const api = new ApiClient(server.endpoints[0]!);
  const count = 20_000;
  // These keys are long as JSON, so that no socket takes the whole event.
  const success = Array.from({ length: count }, (_, n) => ({
    requestPut: { key: textToBytes(`${n}`.padEnd(60, "\0")) },
  }));
  const { revision } = (await fixture.rpc.call(kv.txn, { success })).header!;
  await api.get("keys/warm");
  const before = heapBytes();
  using events = await api.events(`since=${revision - 1}`);
  await events.until("ready");
  await until(() => events.hasUnread);
  const held = heapBytes() - before;
  assert.ok(held < count * 200, `${held} bytes`);
  assert.equal((await events.next())!.data.changes.length, count);
});

test("a mount gives up the watch of a reader that stops, and resumes it later", async (t) => {
  const { server, fixture } = await startFixture(t);
  const api = new ApiClient(server.endpoints[0]!);
  using mounted = await mount(fixture.rpc);
  using events = await mounted.api.events("key=slow");
  await events.until("ready");
  const page = () =>
    new Promise<IncomingMessage>((got) => get(`http://${api.address}/metrics`, got));
  useVirtualTime(t);
  const ids: string[] = [];
  while (ids.length < SOCKETS_MEGABYTES) {
    ids.push(String((await api.put("keys/slow", "x".repeat(1_000_000))).json.revision));
  }
  await until(async () => /^etcd_debugging_mvcc_watcher_total 0$/m.test(await text(await page())));
  ids.push(String((await api.put("keys/slow", "last")).json.revision));
  for (const id of ids) assert.equal((await events.next())!.id, id);
});

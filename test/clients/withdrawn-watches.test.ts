/** What each kind of client makes of a watch that a change of users or roles ends. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { test, type TestContext } from "node:test";
import { AUTHENTICATE } from "../../src/client/core/index.ts";
import { type Client, PermissionDeniedError, watchCache } from "../../src/client/sdk/index.ts";
import { ctlProgram, peer } from "../lib/binaries.ts";
import { clientOf, startFixture, take } from "../lib/clients/fixture.ts";
import { startProxy } from "../lib/proxy.ts";
import { until } from "../lib/until.ts";
import { App, bytes, WatchStream } from "./proxy/app.ts";

/** The user `app` may read the key `secret`. Authentication is still off. */
async function start(t: TestContext) {
  const { fixture } = await startFixture(t, { flags: ["--bcrypt-cost=4"] });
  const root = fixture.as("root").client;
  await root.roles.add("app");
  await root.roles.grant("app", "read", "secret");
  for (const name of ["root", "app"]) {
    await root.users.add(name, "pw");
    await root.users.grantRole(name, name);
  }
  return { fixture, root };
}

test("the library, quordctl, /v1/ and the grpc-proxy report the denial, and no later value", async (t) => {
  const { fixture, root } = await start(t);
  await root.auth.enable();
  const app = fixture.as("app");
  const proxy = await startProxy("grpc-proxy", [fixture.endpoint]);
  const behindProxy = new App(proxy.endpoint);
  t.after(() => proxy.kill().then(() => behindProxy.close()));
  behindProxy.token = (await app.rpc.call(AUTHENTICATE, { name: "app", password: "pw" })).token;
  const shared = new WatchStream(behindProxy);
  await shared.create({ key: bytes("secret") }, 2);
  const watcher = app.client.watch("secret");
  await watcher.ready;
  using events = await app.api.events("key=secret");
  await events.until("ready");
  const command = app.ctl("watch secret");

  await root.roles.revoke("app", "secret");
  await root.put("secret", "rotated");
  await assert.rejects(take(watcher, 1), PermissionDeniedError);
  const problem = await events.next();
  assert.deepEqual([problem?.event, problem?.data.status], ["problem", 403]);
  const { status, out, err } = await command;
  assert.deepEqual([status === 0, out], [false, ""]);
  assert.match(err, /permission denied/);
  const denied = () => shared.responses.filter(({ cancelReason }) => /denied/.test(cancelReason));
  await until(() => denied().length === 2);
  assert.deepEqual(shared.revisions, []);
});

test("a client with a valid password watches on after auth enable and a new password", async (t) => {
  const { fixture, root } = await start(t);
  let password = "pw";
  const client = clientOf(t, fixture, { user: () => ({ name: "app", password }) });
  const watcher = client.watch("secret");
  await watcher.ready;
  const changes = watcher[Symbol.asyncIterator]();
  using events = await fixture.as("app").api.events("key=secret");
  await events.until("ready");

  await root.auth.enable();
  await root.put("secret", "1");
  assert.equal((await events.next())?.event, "change");
  assert.equal((await changes.next()).done, false);
  password = "next";
  await root.users.changePassword("app", password);
  await root.put("secret", "2");
  assert.equal((await changes.next()).done, false);
  assert.equal((await events.next())?.data.status, 401);
});

/** Starts etcd's own `etcdctl watch`. `sees` writes the value until it is printed. */
function etcdctlWatch(
  t: TestContext,
  root: Client,
  endpoint: string,
  user: string,
  key = "secret",
) {
  const flags = [`--endpoints=${endpoint}`, `--user=${user}:pw`, "--dial-timeout=1m"];
  const child = spawn(ctlProgram("etcd"), [...flags, "watch", key]);
  t.after(() => child.kill());
  let output = "";
  for (const pipe of [child.stdout, child.stderr]) pipe.on("data", (text) => (output += text));
  const sees = (value: string) =>
    until(async () => {
      assert.equal(child.exitCode, null, output);
      await root.put(key, value);
      return output.includes(`\n${value}\n`);
    });
  const ended = once(child, "close").then(() => output);
  return { child, sees, ended };
}

const NEEDS_ETCD = { skip: peer("etcdctl") === undefined && "etcd not found" };

test("etcdctl watches on after auth enable, also behind the grpc-proxy", NEEDS_ETCD, async (t) => {
  const { fixture, root } = await start(t);
  const proxy = await startProxy("grpc-proxy", [fixture.endpoint]);
  t.after(() => proxy.kill());
  const watches = [fixture, proxy].map(({ endpoint }) => etcdctlWatch(t, root, endpoint, "app"));
  for (const { sees } of watches) await sees("before");
  await root.auth.enable();
  await root.put("secret", "once");
  for (const { child, sees, ended } of watches) {
    await sees("after");
    child.kill();
    assert.equal((await ended).match(/^once$/gm)?.length, 1);
  }
});

const CHANGES: Readonly<Record<string, (root: Client) => Promise<unknown>>> = {
  "is deleted": (root) => root.users.delete("old"),
  "gets a new password": (root) => root.users.changePassword("old", "next"),
  "loses its role": (root) => root.users.revokeRole("old", "app"),
  "began before auth enable": (root) => root.auth.enable(),
};

for (const [what, change] of Object.entries(CHANGES)) {
  test(
    `behind etcd's proxy, no watch goes silent if another user ${what}`,
    NEEDS_ETCD,
    async (t) => {
      const { fixture, root } = await start(t);
      await root.users.add("old", "pw");
      await root.users.grantRole("old", "app");
      if (!what.includes("auth enable")) await root.auth.enable();
      const proxy = await startProxy("grpc-proxy", [fixture.endpoint], { kind: "etcd" });
      t.after(() => proxy.kill());
      const old = etcdctlWatch(t, root, proxy.endpoint, "old");
      await old.sees("first");
      const other = etcdctlWatch(t, root, proxy.endpoint, "app");
      await other.sees("second");

      await change(root);
      await root.put("secret", "rotated");
      await until(() => old.child.exitCode !== null && other.child.exitCode !== null);
      assert.doesNotMatch(await old.ended, /rotated/);
      assert.match(await other.ended, /has been compacted/);
      await etcdctlWatch(t, root, proxy.endpoint, "app").sees("third");
    },
  );
}

test(
  "behind etcd's proxy, a watch that the first user may not make ends",
  NEEDS_ETCD,
  async (t) => {
    const { fixture, root } = await start(t);
    await root.auth.enable();
    const proxy = await startProxy("grpc-proxy", [fixture.endpoint], { kind: "etcd" });
    t.after(() => proxy.kill());
    const first = etcdctlWatch(t, root, proxy.endpoint, "app");
    await first.sees("before");
    const second = etcdctlWatch(t, root, proxy.endpoint, "root", "other");
    await until(() => second.child.exitCode !== null);
    assert.match(await second.ended, /has been compacted/);
    await first.sees("after");
  },
);

// Some clients resume at the highest revision of any header, also of one that ends the watch.
test("behind etcd's proxy, an ended watch shows no future revision", NEEDS_ETCD, async (t) => {
  const { fixture, root } = await start(t);
  await root.put("secret", "old");
  const { revision } = await root.put("secret", "new");
  await root.compact(revision);
  await root.users.add("old", "pw");
  await root.users.grantRole("old", "app");
  await root.auth.enable();
  const proxy = await startProxy("grpc-proxy", [fixture.endpoint], { kind: "etcd" });
  const old = new App(proxy.endpoint);
  t.after(() => proxy.kill().then(() => old.close()));
  old.token = (await fixture.rpc.call(AUTHENTICATE, { name: "old", password: "pw" })).token;
  const stream = new WatchStream(old);
  const ends = () => stream.responses.filter(({ canceled }) => canceled);
  await stream.create({ key: bytes("secret"), startRevision: 1n });
  await until(() => ends().length === 1);
  // With the same range, the proxy would add this watch to the ended one (etcd #10650).
  await stream.create({ key: bytes("secret"), rangeEnd: bytes("secret\0") });
  await root.users.delete("old");
  await until(() => ends().length >= 2);
  for (const { header } of ends()) assert.equal(Number(header?.revision ?? 0), 0);
});

test("watches over JSON and WebSocket get the denial, and no later value", async (t) => {
  const { fixture, root } = await start(t);
  await root.auth.enable();
  const { token } = await fixture.rpc.call(AUTHENTICATE, { name: "app", password: "pw" });
  const url = `${fixture.api.address}/v3/watch`;
  const body = JSON.stringify({ create_request: { key: btoa("secret") } });
  const received = { json: "", socket: "" };
  const socket = new WebSocket(`ws://${url}`, ["Bearer", token]);
  t.after(() => socket.close());
  socket.addEventListener("message", ({ data }) => (received.socket += data));
  await once(socket, "open");
  socket.send(body);
  const headers = { authorization: token };
  const response = await fetch(`http://${url}`, { method: "POST", headers, body });
  const chunks = new WritableStream({ write: (text) => void (received.json += text) });
  const reading = response.body!.pipeThrough(new TextDecoderStream()).pipeTo(chunks);
  const both = (pattern: RegExp) => Object.values(received).every((text) => pattern.test(text));
  await until(() => both(/"created":true/));

  await root.users.delete("app");
  await root.put("secret", "rotated");
  await until(() => both(/"canceled":true.*permission denied/));
  for (const text of Object.values(received)) assert.doesNotMatch(text, /"events"/);
  reading.catch(() => {});
});

test("a live copy is stale without its permission, and recovers with it", async (t) => {
  const { fixture, root } = await start(t);
  await root.roles.grant("app", "read", { prefix: "copy/" });
  await root.auth.enable();
  const errors: Error[] = [];
  const onError = (error: Error) => errors.push(error);
  await using cache = await watchCache(fixture.as("app").client, { prefix: "copy/" }, { onError });

  await root.roles.revoke("app", { prefix: "copy/" });
  await root.put("copy/a", "1");
  await until(() => errors.length > 0);
  assert.ok(errors[0] instanceof PermissionDeniedError);
  assert.deepEqual([cache.isStale, cache.get("copy/a")], [true, undefined]);
  await root.roles.grant("app", "read", { prefix: "copy/" });
  await until(() => !cache.isStale && cache.get("copy/a") !== undefined);
});

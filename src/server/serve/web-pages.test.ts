/** Which web pages a member serves, on all of its ports. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { request } from "node:http";
import { test, type TestContext } from "node:test";
import { freePort, startMember } from "../../../test/lib/processes.ts";

type Fields = Readonly<Record<string, string>>;

const SOCKET: Fields = {
  connection: "Upgrade",
  upgrade: "websocket",
  "sec-websocket-version": "13",
  "sec-websocket-key": "dGhlIHNhbXBsZSBub25jZQ==",
};

/** The routes at which a rebound page could read or pose as a peer, and send no origin. */
const READS = /^(GET|HEAD) \/(v1|debug|raft)\//;
const STREAM = "GET /raft/stream/message/1";

async function statusOf(port: number, line: string, headers: Fields): Promise<number> {
  const [method, path, body] = line.split(" ");
  const signal = AbortSignal.timeout(60_000);
  const asked = request({ host: "127.0.0.1", port, method, path, headers, signal, agent: false });
  const [response] = await Promise.race([
    once(asked.end(body), "response"),
    once(asked, "upgrade"),
  ]);
  response.socket.destroy();
  return response.statusCode;
}

async function start(t: TestContext, ...flags: string[]) {
  const [client, peer, metrics] = [await freePort(), await freePort(), await freePort()];
  const member = await startMember("quord", {
    ports: { client, peer },
    flags: [`--listen-metrics-urls=http://127.0.0.1:${metrics}`, ...flags],
  });
  t.after(() => member.kill());
  const routes: readonly (readonly [port: number, line: string, more?: Fields])[] = [
    [client, 'POST /v3/kv/put {"key":"YQ=="}', { "content-type": "text/plain" }],
    [client, 'POST /v3beta/kv/put {"key":"YQ=="}'],
    [client, 'POST /v3/quord/changes {"key":"YQ=="}'],
    [client, "OPTIONS /v3/kv/put"],
    [client, "GET /v3/watch", SOCKET],
    [client, "PUT /v1/keys/a 1"],
    [client, "GET /v1/keys"],
    [client, "GET /version"],
    [client, "GET /debug/vars"],
    [metrics, "GET /metrics"],
    [peer, "GET /members"],
    [peer, STREAM, { "x-raft-to": "1" }],
    [peer, STREAM, { "x-peerurls": "http://127.0.0.1:1" }],
    [peer, "GET /raft/probing", { "x-server-from": "1" }],
    [peer, "HEAD /raft/probing", { "x-server-from": "1" }],
    [peer, "POST /raft", { "x-server-from": "1" }],
  ];
  const revision = async (): Promise<number> =>
    ((await (await fetch(`http://127.0.0.1:${client}/v1/keys`)).json()) as any).revision;
  const check = async (fields: Fields, statuses: readonly number[], only = /./): Promise<void> => {
    for (const [port, line, more] of routes.filter(([, each]) => only.test(each))) {
      const status = await statusOf(port, line, { ...more, ...fields });
      // A member that gets 403 takes itself for removed, so it gets 421.
      const wanted = more?.["x-server-from"] && statuses.includes(403) ? [421] : statuses;
      assert.ok(wanted.includes(status), `${line} with ${JSON.stringify(fields)}: ${status}`);
    }
  };
  return {
    ports: { client, peer, metrics },
    // A request of raft that has passed the guard gets 412, since it names no cluster.
    serves: (fields: Fields, only?: RegExp) => check(fields, [200, 101, 412], only),
    refuses: async (fields: Fields, only?: RegExp) => {
      const before = await revision();
      await check(fields, "host" in fields ? [403, 421] : [403], only);
      assert.equal(await revision(), before);
    },
  };
}

test("by default, every route refuses every page, also after DNS rebinding", async (t) => {
  const { serves, refuses } = await start(t, "--advertise-client-urls=http://own.example:2379");
  for (const host of ["localhost:9", "own.example", "upstream"]) await serves({ host });
  for (const origin of ["https://other.example", "http://localhost:3000", "null"]) {
    await refuses({ origin });
  }
  await refuses({ "sec-fetch-site": "cross-site" });
  const host = "rebound.example:2379";
  await refuses({ host, origin: `http://${host}` });
  await refuses({ host }, READS);
  await serves({ host }, /^POST|\/v3\/watch|version|metrics|members/);
});

test("a pod's member answers under the names of its Services, and no others of that domain", async (t) => {
  const url = "http://kv-0.kv-members.shop.svc.k8s.example:2379";
  const { serves, refuses } = await start(t, `--advertise-client-urls=${url}`);
  for (const host of ["kv", "kv.shop", "kv-members.shop", "kv.shop.svc.k8s.example"]) {
    await serves({ host });
  }
  await refuses({ host: "rebound.shop" }, READS);
});

test("peers get streams under a name that only the member list has", async (t) => {
  const { ports, serves, refuses } = await start(t);
  const call = async (path: string, body: object): Promise<any> => {
    const init = { method: "POST", body: JSON.stringify(body) };
    return (await fetch(`http://127.0.0.1:${ports.client}/v3/cluster/member/${path}`, init)).json();
  };
  const host = `moved.example:${ports.peer}`;
  await refuses({ host }, /raft\//);
  const [{ ID }] = (await call("list", {})).members;
  await call("update", { ID, peerURLs: [`http://${host}`] });
  await serves({ host }, /raft/);
});

test("with users, the client port answers under any name, and the peer port does not", async (t) => {
  const { ports } = await start(t, "--bcrypt-cost=4");
  for (const line of [
    'user/add {"name":"root","password":"pw"}',
    'user/grant {"user":"root","role":"root"}',
    "enable {}",
  ]) {
    assert.equal(await statusOf(ports.client, `POST /v3/auth/${line}`, {}), 200);
  }
  const host = "kv.example";
  const authorization = `Basic ${btoa("root:pw")}`;
  assert.equal(await statusOf(ports.client, "GET /v1/keys", { host, authorization }), 200);
  assert.equal(await statusOf(ports.client, "GET /v1/keys", { host }), 401);
  assert.equal(await statusOf(ports.peer, STREAM, { host, "x-raft-to": "1" }), 403);
});

test("if --cors names origins, every route refuses the pages of others", async (t) => {
  const { serves, refuses } = await start(t, "--cors=https://shop.example");
  await serves({});
  await serves({ "sec-fetch-site": "none" });
  await serves({ origin: "https://shop.example", "sec-fetch-site": "cross-site" });
  const others = ["https://other.example", "http://shop.example", "http://localhost:3000", "null"];
  for (const origin of others) await refuses({ origin });
  for (const site of ["cross-site", "same-site"]) await refuses({ "sec-fetch-site": site });
});

test("--loopback-pages serves no page from elsewhere, also not after DNS rebinding", async (t) => {
  const { serves, refuses } = await start(t, "--loopback-pages");
  for (const host of ["localhost:5173", "127.0.0.1:3000", "[::1]:8080", "app.localhost"]) {
    await serves({ origin: `http://${host}`, host });
  }
  for (const host of ["192.0.2.7:2379", "host.docker.internal:2379"]) await serves({ host });
  for (const host of ["rebound.example:2379", "localhost.example", "127.0.0.1.example"]) {
    await refuses({ origin: `http://${host}` });
    // A page that reads from its own origin names none.
    await refuses({ host }, READS);
  }
  for (const origin of ["null", "http://192.0.2.7"]) await refuses({ origin });
});

test("--cors and --host-whitelist add to --loopback-pages", async (t) => {
  const flags = ["--loopback-pages", "--cors=https://shop.example:443", "--host-whitelist=kv.test"];
  const { serves, refuses } = await start(t, ...flags);
  await serves({ origin: "https://shop.example", host: "kv.test:2379" });
  await serves({ origin: "http://localhost:5173" });
  await refuses({ origin: "https://other.example" });
  await refuses({ host: "rebound.example" }, READS);
});
